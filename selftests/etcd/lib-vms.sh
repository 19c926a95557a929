# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Overrides the functions of lib.sh so that the cluster consists of kernel replicas in four VMs. The
# test's network namespace joins their Ethernet, so the gateway and its clients still run on the
# host.
# shellcheck disable=SC2154 # variables of the other libraries

export VM_CLUSTER=etcd-$$ VM_BUILD="$bin/.."
export VM_DIR="${VM_DIR:-$VM_BUILD/vm}"
trap 'vm down; finish' EXIT

vm() { "$USER_TEST/scripts/vm/vm" "$@"; }
guest() { vm exec "r$1" --timeout 600 -- sh -c "cd /var/lib/pbft && $2"; }

# start_replica I [--genesis]: start kernel replica I in its VM. The daemon of replica 0 is
# Byzantine.
start_replica()
{
	program=pbftd
	[ "$1" -ne 0 ] || program=byzantine-pbftd
	guest "$1" "load-pbft && pbftctl setconf demo cluster.conf --key keys/replica-$1.key &&
		pbftctl up demo --journal journal --journal-size 16M ${2-} &&
		{ FORGE=$FORGE $program -i demo -c cluster.conf -k keys/replica-$1.key --db db \
			--service mvcc >/tmp/log 2>&1 & }" || bail "replica $1 does not start"
}

start_cluster()
{
	! ip -o link show | grep -v ' lo:' | grep -qw UP ||
		bail "there is no network namespace"
	"$bin/pbftctl" genconf \
		--replica 0=10.0.0.1:7000,1=10.0.0.2:7000,2=10.0.0.3:7000,3=10.0.0.4:7000 \
		--clients 100-103 --keys keys --set Timeout=4s \
		--set Window=16 --set CheckpointInterval=8 >cluster.conf ||
		bail "genconf failed"
	vm up 4 --disk 256 --client 1 >&2 || bail "the VMs do not start"
	vm kill c0 >&2
	$python "$USER_TEST/selftests/etcd/tap.py" "$VM_DIR/cluster/$VM_CLUSTER" c0 &
	pids="$pids $!"
	within 60 ip link set tap0 address 52:54:00:00:00:65 up 2>/dev/null ||
		bail "there is no tap device"
	ip address add 10.0.0.101/24 dev tap0
	for replica in 0 1 2 3; do
		tar -c cluster.conf "keys/replica-$replica.key" keys/client-102.key |
			guest $replica 'tar -x && sync'
		start_replica $replica --genesis
	done
}

view_has_changed() { guest 1 'pbftctl show demo --json' | grep -q '"view": *[1-9]' || ! sleep 2; }

kill_primary()
{
	vm kill r0 >&2
	within 300 view_has_changed || bail "there is no view change"
	vm start r0 >&2
	start_replica 0
}

doctor()
{
	guest 1 'pbftctl doctor demo -k keys/client-102.key'
}
