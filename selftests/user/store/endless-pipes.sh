#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-kv refuses a pipe as soon as it is known to be wrong, and reads others as it reads files.
# shellcheck disable=SC2317 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

export TMPDIR="$dir"
new_cluster
start_all --service mvcc --map-size 4M
all_report_limit() { [ "$(kv 100 --json status | grep -o '"state_limit": *4194304' | wc -l)" = 4 ]; }
within 120 all_report_limit || bail "the replicas do not report their limit"

# stops MEGABYTES CAUSE SOURCE ARGUMENT...: pbft-kv refuses the output of the function SOURCE before
# it has read so much of it.
stops()
{
	most=$1 cause=$2 source=$3
	shift 3
	rm -f all-was-read
	{ "$source" | head -c "${most}M" && : >all-was-read; } 2>/dev/null |
		exits 2 "$cause" kv 100 "$@" && [ ! -e all-was-read ] && [ "$(wc -l <err)" = 1 ]
}
records() { yes "$(printf 'key\t%01000d' 0)"; }
json() { yes '{"key":"key","value":"a value"}'; }
packages() { yes "$(printf 'Package: a\nArchitecture: all\n ')"; }
bad_third() { printf 'a\t1\nb\t2\nc\n' && records; }
empty_lines() { yes ''; }
one_line() { yes | tr -d '\n'; }
one_package() { yes 'Field: 1'; }
zeros() { cat /dev/zero; }
puts() { yes 'then put key value'; }

for command in load verify; do
	check "$command stops at a bad record" stops 1 'line 3 has no tab' bad_third $command -
	check "$command stops at the store's limit" stops 6 'limit of 4194304 bytes' records $command -
	check "$command stops at empty lines" stops 18 'no records' empty_lines $command -
	check "$command stops in an endless line" stops 18 'no records' one_line $command -
done
check "JSON stops at the store's limit" stops 9 'limit of 4194304 bytes' json load -
check "so do packages" stops 6 'limit of 4194304 bytes' packages load-dpkg -
check "an endless package is refused" stops 18 'no records' one_package load-dpkg -
check "-0 stops at a bad record" stops 1 'record 1 has 0 bytes' zeros -0 load -
check "-0 stops in an endless key" stops 18 'no records' one_line -0 load -
check "txn stops at its limit" stops 16 'MiB\|bytes' puts txn
check_is "nothing of that is stored" "$(kv 100 list)" first

# piped FUNCTION ARGUMENT...: run pbft-kv on the function's output
piped()
{
	source=$1
	shift
	"$source" | kv 100 "$@" - >out
}
crlf() { seq 6000 | sed 's/.*/k&\tvalue\r/'; }
mixed() { crlf && printf 'z\t1\n'; }
large() { records | head -n 1200; }
piped large load && grep -q '^1200 of 1200' out
ok $? "a large pipe below the limit is stored"
piped crlf load && [ "$(kv 100 get k1)" = value ]
ok $? "a pipe loses its CRs if all lines have one"
check "a late line without a CR makes the first doubtful" exits 2 'line 1 ends with CR LF' piped mixed load
piped mixed load --exact && mixed >table && kv 100 verify --exact table >out &&
	[ "$(kv 100 get k1)" = "$(printf 'value\r')" ]
ok $? "with --exact such a pipe is stored like a file"
done_testing
