#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A program that has read a private key must leave no core file, which would contain the key.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

# end_of COMMAND...: run a program, and send it SIGABRT once the function ready succeeds. The
# shell's message about its death, such as "core dumped", goes to the file "end".
end_of()
{
	rm -f pid
	# shellcheck disable=SC2016 # the inner shell expands these
	sh -c '"$@" >out 2>&1 & echo $! >pid; wait $!' sh "$@" 2>end 3>&- &
	shell=$!
	within 60 ready || bail "$1 has not begun: $(cat out)"
	kill -ABRT "$(cat pid)"
	wait $shell
	grep -q Aborted end || bail "$1 did not die of the signal: $(cat end)"
}

leaves_none()
{
	end_of "$@"
	! grep -q 'core dumped' end
}

# shellcheck disable=SC3045 # where it is unknown there is no limit
ulimit -c unlimited 2>/dev/null
ready() { [ -s pid ]; }
end_of sleep 100
if ! grep -q 'core dumped' end; then
	skip "core files" "this machine makes none"
	done_testing
fi

new_cluster
ready() { grep -q ready out; }
check "pbftd leaves no core file" \
	leaves_none "$bin/pbftd" --userspace -c cluster.conf -k keys/replica-0.key --db db --genesis \
	--journal-mode none
# No cluster runs, so a client has read its key and is waiting once it has opened a socket.
ready() { [ -s pid ] && find "/proc/$(cat pid)/fd" -lname 'socket:*' | grep -q .; }
check "pbft-kv leaves no core file" \
	leaves_none "$bin/pbft-kv" -c cluster.conf -i 100 -k keys/client-100.key get key
check "pbft-bench leaves no core file" \
	leaves_none "$bin/pbft-bench" -c cluster.conf --keys keys --clients 100 -d 60
mkfifo fifo
ready() { [ -s pid ] && find "/proc/$(cat pid)/fd" -lname '*/fifo' | grep -q .; }
exec 3<>fifo
check "pbftctl leaves no core file" leaves_none "$bin/pbftctl" pubkey fifo
done_testing
