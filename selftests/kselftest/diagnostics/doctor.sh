#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Injects faults into one cluster, one after another. pbftctl doctor on replica 0 must report
# each, and nothing once it is repaired. Replica 2 is in userspace, and replica 3 has a disk
# with fault injection. LOOK is the duration of each doctor run, in seconds. The test prints how
# long each diagnosis took.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

LOOK=${LOOK:-1}
PBFTD_OPTIONS="--map-size 1M"

doctor()
{
	in_ns 0 pbftctl doctor --time "$1" >"$T/doctor.log" 2>&1
}

reports()
{
	doctor "$2"
	[ $? -ge 4 ] && grep -q "$1" "$T/doctor.log"
}

# names FAULT PATTERN [SECONDS]: check that pbftctl doctor reports the fault with a line that
# matches PATTERN. Each doctor run takes SECONDS.
names()
{
	began=$(now)
	check "$1" wait_until reports "$2" "${3:-$LOOK}" || exit 1
	diag "after $(($(now) - began)) ms, $(grep -c '^[a-z]' "$T/doctor.log") found: $(grep -m 1 "$2" "$T/doctor.log")"
}

# The daemons count lost datagrams for as long as doctor asks without a pause of 1.5 s. So pause, or
# the losses of an earlier fault would fade only after minutes.
finds_nothing()
{
	doctor 1 || ! sleep 2
}

healthy()
{
	check "doctor finds nothing wrong while no fault is injected" wait_until finds_nothing || exit 1
}

up_with_file()
{
	id=$1
	shift
	kernel_setconf "$id" && kernel_up "$id" --journal "$T/j$id" --journal-size 16M "$@"
}

start_2()
{
	start_user 2 --journal "$T/j2" --journal-size 16M "$@"
}

stop_3()
{
	end "$(daemon_pid 3)"
	in_ns 3 pbftctl down "$NAME"
	in_ns 3 pbftctl del "$NAME"
}

restart_3()
{
	stop_3
	up_on_disk 3 && start_daemon 3
}

# other_file FAULT PATTERN SED [KEY]: restart replica 3, without a journal, on a cluster file that
# the sed script SED has edited. Then check that doctor's report matches PATTERN.
other_file()
{
	stop_3
	sed "$3" "$CONF" >"$T/other.conf"
	if ! in_ns 3 pbftctl setconf "$NAME" "$T/other.conf" --key "${4:-$KEYS/replica-3.key}" ||
	   ! kernel_up 3; then
		bail "$1: replica 3 does not come up"
	fi
	names "$1" "$2"
}

need busybox
need_module
need_disks 100
modprobe dm-delay
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=4s Heartbeat=1s Epoch=1 Mtu=1400
pbftctl genkey "$T/new.key"
new_key=$(pbftctl pubkey "$T/new.key")
KINDS="k k u k"
mkdir "$DISKS/db"
ln -s "$DISKS/db" "$T/$NAME-db3"
{ disk_new 3 && disk_on 3; } || bail "no disk"
start_2 --genesis
{ up_with_file 0 --genesis && up_with_file 1 --genesis && up_on_disk 3 --genesis; } ||
	bail "no cluster"
for_kind k start_daemon
check "the cluster works" kv put first 1
healthy

all_vote()
{
	"$@" >"$T/table" && [ "$(grep -c ' voting .* kernel$' "$T/table")" = 3 ] &&
		grep -q ' voting .* user$' "$T/table" && grep -q 'tolerates 1 more failure' "$T/table"
}

check "pbftctl cluster on a kernel replica shows all replicas as voting" \
	wait_until all_vote in_ns 1 pbftctl cluster
check "pbftctl cluster on a userspace replica shows all replicas as voting" \
	wait_until all_vote pbftctl cluster "$T/$NAME-db2"

# ---- faults of daemons ---------------------------------------------------------------

end "$(daemon_pid 1)"
names "doctor reports a missing daemon" "Replica 1 has no daemon"
PBFTD_OPTIONS="$PBFTD_OPTIONS --metrics 9700" start_daemon 1
healthy

timed()
{
	kv put timed 1 && in_ns 1 busybox wget -q -O "$T/page" http://127.0.0.1:9700/metrics &&
		[ "$(grep -c '^pbft_phase_seconds_count.* [1-9]' "$T/page")" = 4 ]
}

check "the metrics of an instance have times of all phases" wait_until timed
check "pbftctl top lists the client with its address" \
	sh -c "ip netns exec ${NS}1 pbftctl top --once | grep '^ *100 10\.9'"

kill -STOP "$(daemon_pid 1)"
names "doctor reports a stuck daemon" "daemon of replica 1 is stuck"
kill -CONT "$(daemon_pid 1)"
healthy

# ---- faults of the network -----------------------------------------------------------

cut_off 1 2
names "doctor reports a one-way link failure between two other replicas" \
	"from replica 1 reaches replica 2\."
in_ns 1 ip route flush type blackhole
cut_off 3 0
names "doctor reports a one-way link failure towards its own replica" \
	"from replica 3 reaches replica 0\."
in_ns 3 ip route flush type blackhole
healthy

ip -n "${NS}b" link set v3 mtu 1200
names "doctor reports that large datagrams are dropped" \
	"Large datagrams from replicas 0, 1 and 2 do not reach replica 3"
ip -n "${NS}b" link set v3 mtu 1500
healthy

in_ns 3 tc qdisc add dev eth0 root netem delay 1200ms
names "doctor reports a long round-trip time" "to replica 3 and back" 4
in_ns 3 tc qdisc replace dev eth0 root netem loss 50%
names "doctor reports packet loss" "from replica 3 to replica 0 are lost" 5
in_ns 3 tc qdisc del dev eth0 root
healthy

for id in 0 1 2; do
	cut_off $id 3
done
names "doctor reports a replica that receives nothing" \
	"from replicas 0, 1 and 2 reaches replica 3\."
heal
healthy

# ---- clients with wrong keys, and replicas with different clients --------------------

sed "s|$(pbftctl pubkey "$KEYS/client-101.key")|$new_key|" "$CONF" >"$T/client.conf"
background client ip netns exec "${NS}c" pbft-kv -c "$T/client.conf" -k "$T/new.key" -t 0 get first
names "doctor reports a client with a wrong key" "Client 101 is refused by .*its key does not match"
end "$PID"
kv_as 101 get first >/dev/null
pbftctl syncconf "$T/$NAME-db2" "$T/client.conf" >/dev/null
names "doctor reports a replica with a different client list" "clients or client keys of replica 2 differ"
pbftctl reload "$T/$NAME-db2" >/dev/null
healthy

# ---- faults of disks -----------------------------------------------------------------

disk_fault 3 delay % 0 150
names "doctor reports a slow disk" "disk of replica 3 is slow"
disk_well 3
dmsetup suspend --noflush --nolockfs "${NS}d3"
(names "doctor reports a disk that hangs" "disk of replica 3 hangs") >"$T/hangs"
named=$?
# Resume the disk even if the check has failed, because the cleanup would otherwise hang.
dmsetup resume "${NS}d3"
ok $named "doctor reports a disk that hangs"
grep '^#' "$T/hangs"
healthy

mount -o remount,size=50M "$DISKS"
names "doctor reports a disk that is nearly full" "disk of replica 3 is nearly full"
mount -o remount,size=200M "$DISKS"
disk_dead 3
names "doctor reports a disk that fails" "Replica 3 has stopped: the journal failed"
disk_well 3
restart_3
healthy

records "$T/large.rec" 1 18 50000
check "large records nearly fill the database" kv load "$T/large.rec"
names "doctor reports a database that is nearly full" "database is nearly full"
head -n 5 "$T/large.rec" | cut -f 1 | while read -r key; do
	kv del "$key"
done
healthy

# ---- replicas that are missing ---------------------------------------------------------

stop_3
names "doctor reports a replica that is down" "Replica 3 at $(endpoint 3) has been silent since 2"
pbftctl down "$T/$NAME-db2"
names "doctor reports that too few replicas are left" "Too few replicas .*: replicas 2 and 3"
doctor 1
check_is "doctor's exit status reports that the cluster is stalled" $? 5
start_2
up_on_disk 3 && start_daemon 3
healthy

# ---- cluster files that differ between replicas ---------------------------------------

other_file "doctor reports a different Epoch" \
	"Replica 3 has Epoch = 2, replica 0 has 1" 's/^Epoch.*/Epoch = 2/'
other_file "doctor reports a different cluster Id" \
	"Replica 3 has another cluster Id" 's/^Id = 0x.*/Id = 7/'
other_file "doctor reports a different Mac" \
	"Replica 3 has Mac = siphash128, replica 0 has hmac(sha256)" 's/^Mac.*/Mac = siphash128/'
# A report that cannot be decrypted does not say whose key differs. macs.sh has the plaintext case.
mismatch="Replica 0 refuses the messages of replica 3: a key"
other_file "doctor reports a peer whose key does not match" "$mismatch" \
	"s|$(pbftctl pubkey "$KEYS/replica-3.key")|$new_key|" "$T/new.key"
other_file "with the right key, doctor accepts the reports of that peer again" "Replica 3 has no journal" ''
other_file "doctor reports a peer that has a wrong key for this replica" "$mismatch" \
	"s|$(pbftctl pubkey "$KEYS/replica-0.key")|$new_key|"
other_file "doctor reports a different Window" \
	"Replica 3 has Window = 32, replica 0 has 16" 's/^Window.*/Window = 32/'
other_file "doctor reports a different CheckpointInterval" "Replica 3 has CheckpointInterval = 4" \
	's/^CheckpointInterval.*/CheckpointInterval = 4/'
other_file "doctor reports a different Mtu" "Replica 3 has Mtu = 1200" 's/^Mtu.*/Mtu = 1200/'
other_file "doctor reports a different member list" "Replica 3 has a different membership: 5 replicas" \
	"\$s|\$|\n[Replica]\nId = 4\nPublicKey = $new_key\nEndpoint = $(endpoint 4)|"
other_file "doctor reports a replica without a journal" "Replica 3 has no journal" ''
