# shellcheck shell=sh disable=SC2154 # ../user/lib.sh sets the variables
# SPDX-License-Identifier: GPL-2.0
# Additions to ../user/lib.sh for pbft-compare without VMs. The machines are loopback addresses.
# Mocks stand in for the module, and both clusters run in userspace; vms.sh has the real one.

[ "$(id -u)" = 0 ] || skip_all "there are no user namespaces, in which the test could be root"

# The machines' directory has a name that a shell would act on.
disk="$dir/it's \$(touch $$.run); *"
mkdir mocks "$disk"

# mock NAME TEXT: make a program for the machines, which has their name in $MACHINE
mock() { printf '#!/bin/sh\n%s\n' "$2" >"mocks/$1" && chmod +x "mocks/$1"; }

mock lsmod :
mock modprobe "[ ! -e '$dir/no-module.'\$MACHINE ]"
mock pbftctl "[ \$1 != show ] && exec '$bin/pbftctl' \"\$@\""
mock pbftd "echo \"\$*\" >>'$dir/arguments'
[ \$1 != -i ] || { shift 2; set -- --userspace \"\$@\"; }
for word; do shift; [ \"\$word\" != --spin ] || word=--busy-poll; set -- \"\$@\" \"\$word\"; done
echo \$\$ >>'$dir/daemons'; exec '$bin/pbftd' \"\$@\""
mock pbft-bench "echo \"\$*\" >>'$dir/arguments'
echo \$\$ >>'$dir/daemons'; exec '$bin/pbft-bench' \"\$@\""
# shellcheck disable=SC2034 # for the tests
machine_path=$dir/mocks:$bin:$PATH

# become ARGUMENT...: replace this shell by a small comparison
become()
{
	exec env --default-signal=INT "${program:-$bin/pbft-compare}" --dir "$disk" --port "$port" \
		--journal-size 16M --set Window=16 --set CheckpointInterval=8 --set Timeout=10s \
		--timeout 120 --rounds 1 --ops 20 --clients 1 --workloads put --rate 50% "$@" >out
}

compare() { (become "$@"); }
has_begun() { grep -q 'run 1 of' err || gone "$pid"; }

# begin ARGUMENT...: start a comparison that does not end, wait until it measures, and set $pid
begin()
{
	: >err
	become --ops 1e9 --workloads get "$@" 2>err &
	pid=$!
	pids="$pids $pid"
	within 600 has_begun
	grep -q 'run 1 of' err || bail "the comparison does not begin: $(cat err)"
}

# ends STATUS PATTERN: wait for that comparison, and check its status and its messages
ends()
{
	wait "$pid"
	if [ $? != "$1" ] || ! grep -q -e "$2" err; then diag "$(cat err)" && false; fi
}

nothing_left()
{
	[ -z "$(ls -A "$disk")" ] || return
	while read -r daemon; do
		case $(readlink "/proc/$daemon/cwd") in "$disk"/*) return 1 ;; esac
	done <daemons
}
