#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-kv with the longest keys and the largest values, as a client with a role.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

as() { pbft-kv -c own/cluster.conf -k own/client.key -t 120 "$@"; }
lines() { as "$@" | wc -l; }
quiet() { as "$@" >out; }
stem=$(printf 'own/%04091d' 0)

join_all
logs 0 'the cluster version is now'
{ agree allow tenant write own/ allow tenant write '{' && ctl invite own --client --role tenant &&
	ctl join cluster/own.bundle --dir own; } || bail "there is no role: $(cat err)"

as put "${stem}a" 1 && as cas "${stem}a" 1 2 && as put "${stem}b" 3
check_is "put, cas and get take a key of 4096 bytes" "$(as get "${stem}a")" 2
check_is "list takes a long prefix" "$(as list "${stem}b")" "${stem}b"
check_is "range takes long bounds" "$(lines range "${stem}a" "${stem}b")" 1
check_is "watch takes a long key" "$(as watch "${stem}b" --prefix --rev 1 --count 1 | cut -f 4)" 3
check "lock takes a long name" as lock "$(printf 'own/%03000d' 1)" -- true
lease=$(as lease grant 600) && as put --lease "$lease" "${stem}c" 4 &&
	as lease show "$lease" | grep -qF "${stem}c" && as lease revoke "$lease"
ok $? "a lease lists a long key"
echo "then put ${stem}d 5" | as txn >out && as del --prefix "${stem}d"
check_is "txn and del --prefix affect only their key" "$? $(lines list own/)" "0 2"
check "put names the limit" exits 2 4096 as put "${stem}ab" 1
printf 'own/first\t1\n%s\t1\n' "${stem}ab" >records
check "load names the limit" exits 2 'record 2 has 4097 bytes: 1 to 4096' as load records
printf 'own/first\t%01572865d\n' 0 >records
check "load names the limit of a value" exits 2 'at most 1572864' as load records

# JSON needs six characters for each of these bytes.
head -c 1572864 /dev/zero | tr '\0' '\1' >large
as put --file large "${stem}e"
as -0 dump own/ >expected
check "a dump has the largest record" [ "$(wc -c <expected)" -eq $((3 * 4098 + 2 + 1572864)) ]
for format in -q -0 --backup; do
	as $format dump own/ >saved && as del --prefix own/ && as $format load saved >out &&
		as $format verify saved >out && as -0 dump own/ | cmp - expected
	ok $? "dump, load and verify carry it, with $format"
done
as put "${stem}e" other
check "verify notices a difference" exits 1 differs quiet verify saved
printf '{%02000d\t1\nown/twice\t%0200000d\nown/twice\tlast\n' 0 0 >records
as load --acked acked records >out && as verify --acked acked records >out
check_is "the last record of a key wins over a larger one" "$? $(as get own/twice)" "0 last"

printf 'first\t2\n' >records
for command in 'get first' 'get --rev 2 first' list dump 'range a z' 'watch first' 'leader first' \
	'verify records'; do
	# shellcheck disable=SC2086 # words
	check "$command names the role and the permission" exits 3 'denied.*tenant.* read' as $command
done
for command in 'put first 2' 'put --logged first 2' 'cas first 1 2' 'del first' 'del --prefix f' \
	'compact 2' 'load records'; do
	# shellcheck disable=SC2086 # words
	check "$command names the role and the permission" exits 3 'denied.*tenant.* write' quiet $command
done
check "lock names the role" exits 3 'denied.*tenant' as lock first -- true
unchecked() { ctl doctor "$(db 0)" --time 1 -k own/client.key; grep -q 'keys that the role tenant may not read' out; }
check "doctor says that this key cannot check all results" within 120 unchecked

app --backup dump >expected && votes 0 && stop 0
pbftd --dump-records --backup --db "$(db 0)" | cmp - expected
ok $? "pbftd --dump-records has the same records"
done_testing
