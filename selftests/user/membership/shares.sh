#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A share limits the time of a whole role, for writes and reads, and costs the others nothing. A busy
# machine only makes the role slower, so no check of its speed depends on the load.
# shellcheck disable=SC2317,SC2119,SC2154 # called by name; no options; the libraries' variables
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

metrics=127.0.0.2:$((port + 1))

refused() { ! agree share "$2" "$3" 2>why && cat err why | grep -q -e "$1"; }
members() { ctl members -c app/cluster.conf -k app/client.key --timeout 120 "$@"; }
tenant() { pbft-kv -c cluster/cluster.conf -k keys/client-101.key -t 120 "$@"; }

# add_client ID ROLE
add_client()
{
	pbftctl genkey "keys/client-$1.key" >out &&
		agree client "$1" "$(pbftctl pubkey "keys/client-$1.key")" allow "$2" write '*' assign "$1" "$2"
}

# bench CLIENTS OPTION...: run pbft-bench with values of 50,000 bytes, and its results in the file bench
bench()
{
	pbft-bench -c cluster/cluster.conf --keys keys --mvcc --warmup 0 --key-space 4 --value-size 50000 \
		--json bench --clients "$@" >bench.log 2>&1
}

# at_most RATE: succeed if the last benchmark had no more operations a second
at_most()
{
	rate=$(sed -n 's/.*"throughput": *\([0-9]*\).*/\1/p' bench)
	diag "$rate operations a second"
	[ "$rate" -le "$1" ]
}

# held KIND: succeed if the metrics show that the role has been held back
held()
{
	curl -s --noproxy '*' "http://$metrics/metrics" |
		grep -q "^pbft_role_held_seconds_total{role=\"heavy\",kind=\"$1\"} [0-9.]*[1-9]"
}

shows_in_top() { ctl top "$(db 1)" --once && grep -Eq '^heavy +1% +[1-9][0-9]*% ' out; }
view() { pbftctl show "$(db 1)" --json | sed -n 's/.*"view": *\([0-9]*\).*/\1/p' | head -n 1; }

init_cluster --set Timeout=10s
for n in 0 1 2 3; do
	pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n || bail "machine $n cannot join"
	run $n --metrics "127.0.0.$((n + 1)):$((port + 1))"
done
logs 0 "cluster version is now $top_version" || bail "the cluster does not start"
mkdir keys
cp cluster/client.key keys/client-100.key
{ add_client 101 heavy && add_client 102 heavy && add_client 103 modest && agree share modest 2; } ||
	bail "no role can be given"
pbft-kv -c cluster/cluster.conf -k keys/client-103.key lock held --ttl 15 sleep 18 >held.log 2>&1 &
holder=$!
pids="$pids $holder"

for wrong in 0 101 2.5 five; do
	check "\"$wrong\" is no share" refused 'is not a share' heavy "$wrong"
done
check "a role that does not exist gets no share" refused 'there is no role haevy' haevy 5
check "and loses none" refused 'there is no role haevy' haevy 100
check "a role gets a share" agree share heavy 1%
members && grep -q '^     share    1 percent' out && members --json && grep -q '"share": *1\b' out
ok $? "pbftctl members shows it" out

# Each put is priced at 0.5 ms or more, and so earns the role a rest of 50 ms.
bench 101-102 -w put --depth 16 --ops 40
check "two keys of the role together write no more than their share allows" at_most 26
check "the metrics show that its ordered requests are held back" held ordered
bench 101-102 -w get --depth 4 --ops 100
check "and its reads" held read

pbft-bench -c cluster/cluster.conf --keys keys --clients 102 --mvcc -w put --value-size 50000 \
	--key-space 4 --depth 64 --seconds 600 >busy.log 2>&1 &
busy=$!
pids="$pids $busy"
check "top shows who is held back" within 120 shows_in_top
first=$(app revision)
bench 100 -w put --value-size 10 --ops 100 || bail "the other client fails: $(cat bench.log)"
between=$(($(app revision) - first - 100))
check "100 puts of another client wait for at most a few of the role's each: $between in all" \
	[ "$between" -le 400 ]
{ stop 3 && run 3 && votes 3; } || bail "machine 3 does not return"
check "the role's other key gets its turn, also after a restart of a backup" tenant put mine 1
check_is "the primary was not replaced for honouring the share" "$(view)" 0
kill "$busy"

wait "$holder"
ok $? "another role has stayed within its share meanwhile, and kept its lease" held.log
check "the share can be lifted" agree share heavy 100 share modest 100
members && ! grep -q share out && ctl top "$(db 1)" --once && ! grep -q HELD out
ok $? "then nothing shows it" out
done_testing
