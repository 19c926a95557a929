#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-compare on four VMs with the module, beside a replica that exists, and with a power cut.
# shellcheck disable=SC2016,SC2317 # the guests expand their commands; check calls the functions

cd "${0%/*}/../.." || exit 1
. selftests/tap.sh
B=${B:-build}
out=$B/check/compare tap_longest_pause=95 pid=''
export VM_CLUSTER=compare VM_CPU="${VM_CPU:-qemu64,+rdrand,+ssse3,+sse4.1,+sse4.2,+aes,+pclmulqdq}"
rm -rf "$out" && mkdir -p "$out" && : >"$out/err"
trap '[ -z "$pid" ] || kill $pid; scripts/vm/vm down' EXIT
trap 'exit 1' HUP INT TERM

on() { scripts/vm/vm exec -n "$1" -- sh -c "$2"; }

# become OPTION...: replace this shell by a comparison that suits emulated machines
become()
{
	exec "$B/bin/pbft-compare" --via 'scripts/vm/vm exec --timeout 3600 {} --' r0 r1 r2 r3 \
		--journal-size 16M --set Window=16 --set CheckpointInterval=8 \
		--set Timeout=30s --set Heartbeat=5s --set StatusInterval=1s \
		--timeout 600 --rounds 1 --clients 2 "$@" >"$out/out" 2>"$out/err"
}

# state NAME...: print what a comparison could leave on these machines
state()
{
	for name; do
		on "$name" 'hostname; find /var/lib /tmp /run /root | sort; pidof pbftd pbft-bench bash
			ss -Hltun | wc -l
			! test -d /sys/module/pbft || { echo loaded; pbftctl show | grep -o "^instance [^ ]* [a-z]*"; }'
	done
}

scripts/vm/vm up 4 --disk 256 --lifetime 3600 --timeout 600 || bail "the VMs do not start"
on r0 'cd /tmp && pbftctl genconf --clients 100 --keys keys --set StatusInterval=1s >conf \
	--replica 0=10.0.0.1:7000,1=10.0.0.2:7000,2=10.0.0.3:7000,3=10.0.0.4:7000 &&
	load-pbft && pbftctl setconf live conf --key keys/replica-0.key &&
	pbftctl up live --genesis --journal-mode none' ||
	bail "the existing replica does not start"
before=$(state r0 r1 r2 r3)

! (become --port 7000) && grep -q 'r0: port 7000 is in use' "$out/err"
ok $? "the port of the existing replica is refused" "$out/err"
check_is "and the checks have changed nothing" "$(state r0 r1 r2 r3)" "$before"

(become --ops 40 --rate 50%,90% -o "$out/data")
ok $? "the comparison succeeds" "$out/err"
diag "$(cat "$out/out")"
check_is "each of the six workloads has three figures and their ratios" \
	"$(grep -Ec ', 2 clients( +[0-9.]+){2} +[0-9.-]+ +-$' "$out/out")" 18
check_is "and two distributions" "$(grep -c 'stroke-width="2"' "$out/data/latency.svg")" 12
check_is "and four curves against load" "$(grep -c 'stroke-width="1.5"' "$out/data/latency.svg")" 24
check_is "the data name each machine's kernel and module" "$(grep -F ",$(on r0 'uname -r')," \
	"$out/data/machines.csv" | grep -cF "$(on r0 'cat /sys/module/pbft/srcversion')")" 4
check_is "the machines are as before" "$(state r0 r1 r2 r3)" "$before"

: >"$out/err"
become --ops 1e9 --workloads get &
pid=$!
within 1800 grep -q 'run 1 of\|remov\|changed' "$out/err"
check "the module's cache answers the kernel cluster's reads" \
	within 120 on r1 'pbftctl show | grep -q "reads_cached [1-9]"'
scripts/vm/vm kill r2
wait $pid
[ $? = 1 ] && grep -q 'r2 has not confirmed.*--clean' "$out/err"
ok $? "a power cut ends the comparison, which names the machine and the remedy" "$out/err"
pid=''
scripts/vm/vm start r2 --timeout 600
(become --clean) && [ "$(grep -o 'r.: removed' "$out/err")" = 'r2: removed' ]
ok $? "--clean finds files only on that machine" "$out/err"
check_is "then the machines are as before" "$(state r0 r1 r2 r3)" "$before"

# While a comparison runs on a module that it has loaded, someone starts a replica in a container.
: >"$out/err"
become --ops 1e9 --workloads get &
pid=$!
within 1800 grep -q 'run 1 of\|remov\|changed' "$out/err"
on r1 'cd /tmp && pbftctl genconf --clients 100 --keys keys >conf \
	--replica 0=127.0.0.1:7001,1=127.0.0.1:7002,2=127.0.0.1:7003,3=127.0.0.1:7004 &&
	ip netns add other && ip netns exec other pbftctl setconf late conf --key keys/replica-0.key' ||
	bail "the replica in another namespace does not start"
kill -TERM $pid
wait $pid
pid=''
check "an instance in another network namespace keeps the module loaded" \
	on r1 'ip netns exec other pbftctl show late'
check "the other machines have unloaded it" on r3 '! test -d /sys/module/pbft'
check "no kernel has complained" scripts/vm/vm splats
done_testing
