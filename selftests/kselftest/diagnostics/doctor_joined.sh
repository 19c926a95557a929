#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl doctor DIR for a kernel replica that pbftctl join --dir has set up. The test follows each
# remedy, and checks that it cures the fault. The other three replicas are in userspace.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# run I [SED]: start the command that join has printed for machine I, edited by this script
run()
{
	background "pbftd-$1" ip netns exec "$NS$1" \
		sh -c "exec $(sed "s/--journal /--journal-size 16M &/; ${2-}" "command$1")"
	eval "DAEMON_$1=$PID"
}

restart() { end "$(daemon_pid 0)" && run 0 "$@"; }
doctor() { in_ns 0 pbftctl doctor m0 --time 1 >"$T/doctor.log" 2>&1; }
reports() { doctor; [ $? = 4 ] && grep -q "$1" "$T/doctor.log"; }
well() { doctor && grep -q 'tolerates 1 more failure' "$T/doctor.log"; }

need_module
make_net 4
cd "$T" || exit 1
pbftctl init "$(endpoint 0)" "$(endpoint 1)" "$(endpoint 2)" "$(endpoint 3)" --set Window=16 \
	--set CheckpointInterval=8 --set Timeout=4s >/dev/null || bail "init failed"
how=
for id in 0 1 2 3; do
	in_ns $id pbftctl join "cluster/$(address $id)"*.bundle --dir m$id $how >command$id ||
		bail "join failed"
	run $id
	how=--userspace
done
check "doctor takes the directory of join --dir for a kernel replica" wait_until well || exit 1
check "that replica is an instance in the kernel" wait_kernel 0 --voting

from_workstation()
{
	in_ns c pbftctl doctor -c cluster/cluster.conf --time 1 >"$T/doctor.log" 2>&1 &&
		! grep -q 'Not checked: the results' "$T/doctor.log" &&
		in_ns c pbftctl cluster -c cluster/cluster.conf | grep -q '^ 0.* voting .* kernel$'
}
check "doctor and cluster examine that replica with only a client's files" wait_until from_workstation

# ---- an instance that is down

in_ns 0 pbftctl down "$NAME"
check "doctor reports that the instance is down" \
	wait_until reports 'Restart the daemon, which starts the instance' || exit 1
restart
check "the advised restart cures that" wait_until well || exit 1

# ---- a daemon without the cluster file and the key

restart 's/ -c .* --db / --db /; s/--journal-size .* --service/--service/'
check "doctor reports a daemon without the cluster file and key" \
	wait_until reports 'Start pbftd there with --cluster, --key and a journal' || exit 1
check_is "doctor does not blame the firewall for that" "$(grep -c 'No TCP' doctor.log)" 0
in_ns 0 pbftctl down "$NAME"
check "doctor gives other advice when the instance of that daemon is down" \
	wait_until reports 'pbftctl up, and give it the --journal' || exit 1
in_ns 0 pbftctl up "$NAME" --journal m0/r/journal
check "the advised start cures that" wait_until reports 'tolerates 1 more failure' || exit 1
restart
check "nothing is wrong after a start with the advised options" wait_until well
