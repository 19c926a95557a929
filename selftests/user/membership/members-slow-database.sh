#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A change of the cluster file needs a commit of the database. The replicas serve meanwhile.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

switches() { grep -c 'switching to the cluster file.*change 1' log.? | tr -d '\n'; }

# The test ends before the first checkpoint, which would have to wait for the disks.
new_cluster Window=128 CheckpointInterval=64 Timeout=60s Heartbeat=30s
journal_size=128M
found
for m in 0 1 2 3; do
	LD_PRELOAD=$bin/lacking-host.so SLOW_DISK=hang SLOW_FILE=db.$m/data.mdb boot $m --genesis
done
all_ready
for m in 0 1 2 3; do
	logs $m 'switching to the cluster file' || bail "replica $m has no membership"
	logs $m 'cluster version is now' || bail "replica $m is not up"
	within 120 grep -q Fingerprint db.$m/members/cluster.conf || bail "replica $m has no fingerprint"
done
(umask 077 && ctl genkey >keys/client-110.key)
signed one client 110 "$(ctl pubkey keys/client-110.key)" revoke 101 || bail "no change"
cp cluster.conf old.conf

caught_up
touch hang
check "a change is accepted while all databases hang" submit one
check "the replicas go on executing" kv 100 put meanwhile 1
client_conf=old.conf check "the revoked client is refused at once" \
	says 'this client was revoked' kv 101 put late 1
client_conf=old.conf check "that holds for its reads too" says 'this client was revoked' kv 101 get meanwhile
check_is "no replica uses the new file before its database has the change" "$(switches)" \
	log.0:0log.1:0log.2:0log.3:0
change revoke 102 || bail "the second change is refused"
rm hang
for m in 0 1 2 3; do logs $m 'change 2); the daemon saves' || bail "replica $m keeps its file"; done
check_is "a later change does not postpone the first" "$(switches)" log.0:1log.1:1log.2:1log.3:1
check_is "the new client is served when the disks return" "$(kv 110 get meanwhile)" 1
done_testing
