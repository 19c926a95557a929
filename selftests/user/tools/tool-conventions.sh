#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Conventions of all tools: --version, durations, and the message and exit status for failed
# output and for a private key in the cluster file. Also tests genconf -o.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

new_cluster
bench()
{
	"$bin/pbft-bench" -c cluster.conf --keys keys --clients 101 --warmup 0 "$@"
}

# ---- the option --version
release=$("$bin/pbftctl" --version | sed -n 's/^pbftctl \([0-9][0-9.]*\)$/\1/p')
[ -n "$release" ]
for tool in pbftd pbft-kv pbft-bench; do
	[ "$("$bin/$tool" --version)" = "$tool $release" ] || release=
done
check "every tool prints its name and the same release" [ -n "$release" ]

# ---- genconf -o
genconf()
{
	"$bin/pbftctl" genconf --replica "$replicas" "$@"
}
check "genconf -o writes the cluster file" genconf --keys new -o new.conf
cp new.conf kept.conf
"$bin/pbftctl" check new.conf >out && [ "$(stat -c %a new.conf)" = 644 ] && [ "$(ls new.conf*)" = new.conf ]
ok $? "genconf -o writes a valid, world-readable file and no temporary file"
exits 1 'new.conf: the file already exists' genconf --keys other --output new.conf &&
	cmp -s new.conf kept.conf && [ ! -e other ]
ok $? "genconf -o refuses an existing file, and then creates no keys"
exits 1 'File exists' genconf --keys new -o new.conf --force && cmp -s new.conf kept.conf
ok $? "genconf --force refuses existing keys, and then keeps the file"
genconf --keys forced -o new.conf --force && ! cmp -s new.conf kept.conf
ok $? "genconf --force with new keys replaces the file"
exits 1 'No such file' genconf --keys other -o none/new.conf && [ ! -e other ]
ok $? "genconf leaves no keys if it cannot write the file"

# ---- a private key that was put into the cluster file by mistake
public=$("$bin/pbftctl" pubkey keys/client-101.key)
sed "s|$public|$(head -c 44 keys/client-101.key)|" cluster.conf >shown.conf
same='PublicKey of client 101 is the same as this private key'
client_conf=shown.conf exits 2 "$same" kv 101 get a
ok $? "pbft-kv notices its private key in the cluster file"
exits 2 "$same" "$bin/pbft-bench" -c shown.conf --keys keys --clients 101
ok $? "pbft-bench notices its private key in the cluster file"
exits 1 "$same" "$bin/pbftctl" setconf r shown.conf --key keys/client-101.key
ok $? "pbftctl notices its private key in the cluster file"
public=$("$bin/pbftctl" pubkey keys/replica-1.key)
sed "s|$public|$(head -c 44 keys/replica-1.key)|" cluster.conf >shown.conf
! "$bin/pbftd" -u -c shown.conf -k keys/replica-1.key --db none --genesis >out 2>&1 &&
	grep -q 'PublicKey of replica 1 is the same' out
ok $? "pbftd notices its private key in the cluster file"

start_all

# ---- durations on the command line
check "pbft-kv accepts a duration with a unit" kv 100 -t 20000ms put first 1
check "pbft-kv accepts a duration in fractional seconds" kv 100 -t 20.5 put first 1
# Succeed if pbft-bench has run for a tenth of a second. Callers retry, because a busy machine may
# end a run late.
a_tenth() { bench "$@" >out 2>err && grep -q 'operations in 0.1' out; }
retry 60 a_tenth -s 100ms -t 0.5min
ok $? "pbft-bench accepts a duration with a unit"
retry 60 a_tenth -s 0.1 -I 50ms
ok $? "pbft-bench accepts a duration in fractional seconds"
exits 1 . "$bin/pbftctl" wait none --seq 1 --timeout 0.5
ok $? "pbftctl accepts a duration in fractional seconds"
! "$bin/pbftd" --busy-poll 2s --check >out 2>&1 && grep -q 'from 0 to 1s' out &&
	! "$bin/pbftd" --busy-poll 50us >out 2>&1 && ! grep -q busy-poll out
ok $? "pbftd --busy-poll accepts a duration with a unit, up to its limit"
exits 2 '"5x" is not a time' kv 100 -t 5x get first
ok $? "an invalid duration is refused"

# ---- output that cannot be written
full()
{
	"$@" >/dev/full
}
seq 3000 | sed 's/$/\tvalue/' >table
kv 100 -q load table >out
exits 4 'No space left' full kv 100 dump
ok $? "pbft-kv dump fails on a full disk"
exits 4 'No space left' full kv 100 get first
ok $? "pbft-kv get fails on a full disk"
exits 4 'No space left' kv 100 -q --acked /dev/full load table >out
ok $? "pbft-kv --acked fails on a full disk"
exits 4 'No space left' full bench -n 10
ok $? "pbft-bench fails on a full disk"
exits 4 'No space left' bench -n 10 --json /dev/full >out
ok $? "pbft-bench --json fails on a full disk"
exits 4 'No space left' bench -n 1000 -w put --history /dev/full >out
ok $? "pbft-bench --history fails on a full disk"
for tool in pbft-kv pbft-bench; do
	exits 4 'No space left' full "$bin/$tool" --help
	ok $? "$tool --help fails on a full disk"
done
closed()
{
	"$@" >&-
}
rm -f acked
exits 4 'Bad file' closed kv 100 -q --acked acked load table && [ "$(wc -l <acked)" = 3000 ]
ok $? "output to a closed descriptor does not end up in another file"
exits 1 'No space left' full "$bin/pbftctl" check cluster.conf
ok $? "pbftctl fails on a full disk"

# ---- wrong options
check "an ambiguous abbreviation is not called unknown" exits 2 'is ambiguous' "$bin/pbftd" --dump
check "an unknown letter in a group of options is named" \
	exits 2 'unknown option -x' "$bin/pbft-kv" --timeout=5 -xq get a

# ---- options that have no effect
check "pbft-kv warns that put ignores --acked" \
	exits 0 '--acked has no effect on put' kv 100 --acked unused put a 1
check "pbftd warns that a dump ignores --tentative" \
	exits 0 '--tentative has no effect on a dump' \
	sh -c '"$@" >out' sh "$bin/pbftd" --dump-head --db db.0 --tentative
for option in --service-time=5 --null-reply=5; do
	check "pbftd warns that the key-value store ignores $option" \
		exits 1 "${option%=*} has no effect without" \
		"$bin/pbftd" -u -c absent.conf -k keys/replica-0.key --db none $option
done
done_testing
