# shellcheck shell=sh disable=SC2154 # lib.sh sets the variables
# SPDX-License-Identifier: GPL-2.0
# Additions to libjoined.sh, which must be sourced first, for replicas that are behind a long link
# (selftests/bench/wan-link.c). Clients and gateways are in front of it. SEED=N repeats its losses.

machine() { echo "10.8.0.2:$((port + $1))"; }
bundle() { echo "cluster/10.8.0.2_$((port + $1)).bundle"; }

# far COMMAND...: run the command at the replicas' end of the link, whose device is called far
far() { nsenter -n -t "$link" "$@"; }

# set_link DELAY_MS LOSS_PERCENT: change the link, in each direction
set_link()
{
	lines=$(wc -l <log.link)
	echo "$1 $2" >control
	within 60 has_changed || bail "the link does not change: $(tail -n 1 log.link)"
}

has_changed() { [ "$(wc -l <log.link)" -gt "$lines" ]; }

# Print the bytes that the clients' end has received.
received() { awk '$1 == "near:" { print $2 }' /proc/net/dev; }

# counter NAME: print a counter of machine 0, once it has caught up
counter()
{
	votes 0 && pbftctl show "$(db 0)" --json |
		python3 -c "import json, sys; print(json.load(sys.stdin)[0]['counters']['$1'])"
}

# Start the link, without a delay, and the cluster of pbftctl init. Its Timeout is longer, so that a
# busy machine does not look like a replica that fails to answer.
join_far()
{
	skip_without nsenter ip python3
	[ -w /dev/net/tun ] || skip_all "this user cannot open /dev/net/tun"
	[ "$(readlink /proc/self/ns/net)" != "$(readlink "/proc/$PPID/ns/net")" ] ||
		skip_all "this user cannot create a network namespace"
	"$USER_TEST/build/bin/wan-link" far 0 0 "${SEED:-$$}" control >log.link 2>&1 &
	link=$!
	pids="$pids $link"
	logs link seed || bail "there is no link: $(cat log.link)"
	diag "SEED=${SEED:-$$}"
	init_cluster --set Timeout=4s
	for n in 0 1 2 3; do
		ctl join "$(bundle $n)" --userspace --dir m$n || bail "machine $n cannot join: $(cat err)"
		echo "nsenter -n -t $link $(cat out)" >command.$n
		run $n
	done
	for n in 0 1 2 3; do
		logs $n "cluster version is now $top_version" || bail "machine $n: $(tail -n 1 log.$n)"
	done
}
