#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Machines 0 to 2 have the cluster's network in a VRF, and run their daemons under "ip vrf exec".
# Machine 1 listens on all addresses, and machine 2 is in userspace.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# These use nsenter, because "ip netns exec" would hide a control group file system below /sys.
enter() { echo "nsenter -n/var/run/netns/$NS$1"; }
enter_vrf() { echo "$(enter "$1") $(command -v ip) vrf exec blue"; }

add_vrf()
{
	ip -n "$NS$1" -batch - <<-END
	link add blue type vrf table 10
	link set blue up
	addr flush dev eth0
	link set eth0 master blue
	addr add $(address "$1")/$prefix dev eth0 $nodad
	END
}

# boot MACHINE HOW OPTION...: start its daemon under the command that the function HOW prints
boot()
{
	machine=$1 how=$2
	shift 2
	# shellcheck disable=SC2046 # a command
	background "pbftd-$NAME-$machine" $($how "$machine") pbftd "$@" -c "$CONF" \
		-k "$KEYS/replica-$machine.key" --db "$T/$NAME-db$machine" --genesis \
		--journal "$T/$NAME-journal$machine" --journal-size 32M
	eval "DAEMON_$machine=$PID"
}

# executes MACHINE: it must vote in the epoch of $CONF, and execute a new write
executes()
{
	name=$NAME
	in_kernel "$1" || name=$T/$NAME-db$1
	wait_until grep -qsx "$(grep '^Epoch' "$CONF")" "$T/$NAME-db$1/members/cluster.conf" &&
		wait_until in_ns "$1" pbftctl wait "$name" --voting --synced --timeout 10 &&
		in_ns "$1" pbftctl show "$name" --json >"$T/shown" && kv put key "$1" &&
		in_ns "$1" pbftctl wait "$name" --seq $(($(values "$T/shown" last_exec) + 1)) \
			--timeout "$WAIT_MAX"
}

all_execute() { executes 0 && executes 1 && executes 2 && executes 3; }

need_module
add_netns probe
ip -n "${NS}probe" link add blue type vrf table 10 || skip_rest "no VRF"
grep -q ' cgroup2 ' /proc/mounts || { mkdir "$T/cgroup" && mount -t cgroup2 none "$T/cgroup"; }
$(enter_vrf probe) true || skip_rest "no VRF: ip vrf exec fails"

KINDS='k k u k'
for FAMILY in 4 6; do
	NAME=r$FAMILY any=0.0.0.0
	[ $FAMILY = 4 ] || any='[::]'
	make_net 4
	make_conf 4 CheckpointInterval=8 Window=16 Timeout=5s
	rm -f "$T/admin"
	add_admin
	for m in 0 1 2; do add_vrf $m || bail "no VRF on machine $m"; done

	kernel_setconf 0
	check "IPv$FAMILY: a start outside the VRF is refused with the cause" \
		refused 'is in another VRF than this command' kernel_up 0
	in_ns 0 pbftctl del "$NAME"

	boot 0 enter_vrf --instance "$NAME"
	boot 1 enter_vrf --instance "$NAME" --listen "$any:$PORT"
	boot 2 enter_vrf --userspace
	boot 3 enter --instance "$NAME"
	check "IPv$FAMILY: all replicas execute" all_execute || exit
	check "IPv$FAMILY: the members change a setting" submit_change set Window=32
	check "IPv$FAMILY: that begins an epoch" grep -x "Epoch = 2" "$CONF"
	check "IPv$FAMILY: all replicas execute in the next epoch" all_execute

	end "$(daemon_pid 3)"
	in_ns 3 pbftctl del "$NAME"
	check "IPv$FAMILY: the replicas in VRFs suffice for a write" kv put key value

	end "$(daemon_pid 0)" KILL
	background "pbftd-$NAME-0" ip netns exec "${NS}0" pbftd -i "$NAME" --db "$T/$NAME-db0"
	check "IPv$FAMILY: a daemon outside its instance's VRF says so" \
		wait_until daemon_logged 0 'is in another VRF than this daemon'
	cleanup
done
