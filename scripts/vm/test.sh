#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# Tests of the VM runner itself. Prints TAP. Takes about a minute with TCG.

here=$(cd "$(dirname "$0")" && pwd)
# Use a private cluster name, and an environment variable that identifies our processes.
export VM_CLUSTER=test-$$ VM_TEST_MARK=mark-$$
tmp=$(mktemp -d)
export VM_HANGS=$tmp/hangs
clusters=${VM_DIR:-$here/../../build/vm}/cluster
# shellcheck source=selftests/tap.sh
. "$here/../../selftests/tap.sh"
tap_log=$tmp/log tap_longest_pause=50

finish()
{
	"$here/vm" down
	rm -rf "$tmp" "${clusters:?}/$VM_CLUSTER" "${clusters:?}/$VM_CLUSTER.lock"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM

vm()
{
	timeout -k 10 240 "$here/vm" "$@"
}

# status N CMD...: succeed if the command exits with status N.
status()
{
	local want=$1 got
	shift
	"$@"
	got=$?
	echo "exit status $got, want $want"
	[ $got -eq "$want" ]
}

# output TEXT CMD...: succeed if the command succeeds and prints exactly TEXT.
output()
{
	local want=$1 got
	shift
	got=$("$@") || return 1
	echo "output '$got', want '$want'"
	[ "$got" = "$want" ]
}

fails()
{
	! "$@"
}

# aborted_after LINE: judge a User Mode Linux whose command has succeeded, and which has aborted after
# this line on its console.
aborted_after()
{
	echo "[    6.270000] $1" >"$tmp/console"
	PYTHONPATH=$here python3 -B - "$tmp/console" <<'END'
import sys
from types import SimpleNamespace as Fake
from vmlib import run, uml
vm = Fake(console=sys.argv[1], errors="/dev/null", is_uml=True, clean=uml.CLEAN_EXIT,
          proc=Fake(returncode=134))
sys.exit(run.verdict(Fake(allow_splat=False, verbose=False), Fake(status=0), vm, False))
END
}

# Print the pids of the QEMU, switch and supervisor processes that this test has started.
ours()
{
	local pid comm
	grep -lsz "^VM_TEST_MARK=$VM_TEST_MARK\$" /proc/[0-9]*/environ | cut -d/ -f3 |
	while read -r pid; do
		read -r comm < "/proc/$pid/comm" || continue
		case $comm in
		qemu* | switch | python* | vm) echo "$pid" ;;
		esac
	done 2>/dev/null
}

none() { [ -z "$(ours)" ]; }

none_left()
{
	within 20 none && return
	echo "left behind: $(ours)"
	return 1
}

killed_runner()
{
	"$here/vm" run --timeout 60 -- sleep 60 &
	local pid=$!
	# Wait for QEMU by name, because the runner also has short-lived child processes.
	until ours | sed 's|.*|/proc/&/comm|' | xargs grep -qs ^qemu /dev/null; do
		kill -0 $pid || return 1
		sleep 0.1
	done
	kill -KILL $pid
	wait $pid
	none_left
}

# terminated_shows LABEL LINE: terminate a runner and its QEMU, as scripts/check.py does with a test
# that hangs, after the guest has logged this line. The runner must show the line after the label.
terminated_shows()
{
	: >"$tmp/stuck"
	setsid "$here/vm" run --timeout 240 -- \
		sh -c "echo '<3>$2' >/dev/kmsg; echo stuck; sleep 1000" >"$tmp/stuck" 2>"$tmp/shown" &
	local pid=$!
	within 240 grep -q stuck "$tmp/stuck"
	kill -TERM -- -$pid
	status 143 wait $pid && grep "^$1: .*$2" "$tmp/shown" && none_left
}

repeats()
{
	local i before=none
	# Start over if a concurrent build has changed the guest's file system.
	while [ "$before" != "$(stat -c %Y:%s "${clusters%/*}"/initramfs/*.cpio)" ]; do
		before=$(stat -c %Y:%s "${clusters%/*}"/initramfs/*.cpio)
		for i in 1 2; do
			vm run --icount -- sh -c 'dmesg; cat /proc/uptime; date' > "$tmp/icount.$i" ||
				return 1
		done
	done
	[ "$(wc -l < "$tmp/icount.1")" -gt 100 ] && cmp "$tmp/icount.1" "$tmp/icount.2"
}

# Run several commands concurrently in one guest. Each must get its own output and exit status.
at_once()
{
	local i pids=()
	for i in 1 2 3 4 5; do
		status "$i" vm exec r0 -n -- sh -c "sleep 1; echo $i; exit $i" > "$tmp/at.$i" &
		pids+=($!)
	done
	for i in "${pids[@]}"; do
		wait "$i" || return 1
	done
	[ "$(head -qn1 "$tmp"/at.? | tr -d '\n')" = 12345 ]
}

round_trip()
{
	head -c 2000000 /dev/urandom > "$tmp/big"
	vm push r0 "$tmp/big" /root/big && vm pull r0 /root/big "$tmp/back" &&
		cmp "$tmp/big" "$tmp/back"
}

piped()
{
	echo word | vm exec r1 -- tr a-z A-Z
}

# The client must return a command's exit status even if the guest has closed the connection before
# the client has sent the end of the input.
ended_early()
{
	PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$here python3 - <<-'END'
		import signal, socket, sys
		from vmlib import client, frames
		signal.signal(signal.SIGPIPE, signal.SIG_DFL)
		ours, theirs = socket.socketpair()
		theirs.sendall(frames.pack(frames.EXIT, b"\x07"))
		theirs.close()
		client.connect = lambda name: ours
		sys.exit(client.Exec("r0", ["true"], None).run(5))
	END
}

# ping_from NAME ARGS...: send one ping from the guest NAME.
ping_from()
{
	local name=$1
	shift
	vm exec "$name" -n -- ping -c 1 -W 2 "$@"
}

lifetime_ends()
{
	VM_CLUSTER=$VM_CLUSTER.b vm up 1 --lifetime 8 --timeout 8
	sleep 8
	none_left
	local left=$?
	rm -rf "${clusters:?}/$VM_CLUSTER.b" "${clusters:?}/$VM_CLUSTER.b.lock"
	return $left
}

echo "TAP version 13"

check "run: output" output "a  b" vm run -- echo "a  b"
check "run: nonzero status" status 7 vm run -- sh -c 'exit 7'
check "run: status of a command that is not there" status 127 vm run -- nonesuch
echo content > "$tmp/file"
check "run: a file taken along" output content vm run --file "$tmp/file:/etc/x/file" -- cat /etc/x/file
check "run: two vCPUs" output 2 vm run --smp 2 -- nproc
check "run: timeout" status 124 vm run --timeout 4 -- sleep 100
check "run: timeout leaves no process" none_left
check "run: a kernel warning fails" status 120 vm run -- \
	sh -c 'echo "WARNING: planted" > /dev/kmsg'
check "run: unless allowed" status 3 vm run --allow-splat -- \
	sh -c 'echo "WARNING: planted" > /dev/kmsg; exit 3'
check "run: the same text in the command's output is not a kernel warning" status 0 vm run -- \
	echo "WARNING: mine"
check "run: a race within the kernel itself is ignored" status 0 vm run -- \
	sh -c 'echo "BUG: KCSAN: data-race in f [bridge] / g" > /dev/kmsg'
check "run: a race with the kernel is" status 120 vm run -- \
	sh -c 'echo "BUG: KCSAN: data-race in f / g [pbft]" > /dev/kmsg'
check "run: panic" status 121 vm run -- sh -c 'echo c > /proc/sysrq-trigger'
check "run: power-off is no success" status 121 vm run -- poweroff -f
check "run: User Mode Linux may abort once it has halted" aborted_after 'reboot: System halted'
check "run: but not earlier" status 121 aborted_after 'selftest 1 basic begins'
check "run: a killed runner leaves no process" killed_runner
check "run: a terminated runner shows the console" terminated_shows console 'the last words'
check "run: and the kernel's warnings" \
	terminated_shows 'vm: the first complaint began' 'INFO: task planted blocked'
check "run: --icount repeats to the byte" repeats

check "up: two replicas and a client" vm up 2 --client 1
check "up: again is refused" status 125 vm up 2
check "exec: guests reach each other" ping_from r0 r1
check "exec: over IPv6, and the client" ping_from c0 fd00::2
check "exec: status" status 9 vm exec r0 -n -- sh -c 'exit 9'
check "exec: standard input" output WORD piped
check "exec: a command that ends before its input does" status 7 ended_early
check "exec: many at once" at_once
check "exec: timeout" status 124 vm exec r0 -n --timeout 1 -- sleep 100
check "exec: timeout ends the command" fails vm exec r0 -n -- pidof sleep
check "push and pull" round_trip
vm net partition r0 r1,c0
check "net: partition" fails ping_from r0 r1
vm net heal
check "net: heal" within 60 ping_from r0 r1
check "disk: written" vm exec r1 -n -- sh -c 'echo kept > /var/lib/pbft/x; sync'
check "kill" vm kill r1
check "kill: it is off" status 121 vm exec r1 -n -- true
check "start" vm start r1
check "start: the disk is as it was" output kept vm exec r1 -n -- cat /var/lib/pbft/x
check "splats: none" vm splats
vm exec c0 -n -- sh -c 'echo "BUG: planted" > /dev/kmsg'
check "splats: found" status 120 vm splats
check "down" vm down
check "down: no process left" none_left
check "up: ends by itself after its lifetime" lifetime_ends

print_plan
[ "$tap_failed" -eq 0 ]
