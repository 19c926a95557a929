#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow backup.rst twice, rescue the cluster after a power cut, and run the line for cron.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

hourly()
{
	sed -n 's/\\%/%/; s/^    0 \* \* \* \* root //p' "$USER_TEST/Documentation/operate/backup.rst" >job
	env -u PBFT_CLUSTER -u PBFT_KEY sh job >messages 2>&1
}

skip_without etcdctl
boot
follow start/install.rst 'Start the cluster'
for round in first second; do
	follow operate/backup.rst 'Saving a snapshot' Restoring
	through_gateway put greeting mistake >/dev/null || bail "the gateway does not write"
	follow operate/backup.rst Restoring
	check_is "the $round restore brings the value back" "$(greeting)" hello
	check_is "only app1 and the new operator are clients" "$(pbftctl members | grep -c '; 2 clients;')" 1
done

through_gateway put greeting latest >/dev/null || bail "the gateway does not write"
for m in m1 m2 m3 m4; do kill -KILL "$(cat "$MACHINES/$m/run/pbft@r.pid")"; done
for m in m3 m4; do on $m 'rm -r /var/lib/pbft/r/*'; done
follow operate/backup.rst 'Rescuing the data of stopped replicas' 'Disaster recovery'
follow operate/backup.rst Restoring
check_is "the rescue keeps the last write before a power cut" "$(greeting)" latest

hourly && [ ! -s messages ] && cksum /var/backups/pbft.?? >saved
ok $? "the line for cron saves a snapshot silently" messages
on m1 'rm -r /var/lib/pbft/r'
hourly && cksum /var/backups/pbft.?? >saved
ok $? "it goes on when m1 has lost its disk" messages
for m in m2 m3; do kill -KILL "$(cat "$MACHINES/$m/run/pbft@r.pid")"; done
! hourly && [ -s messages ] && cksum /var/backups/pbft.?? | cmp - saved
ok $? "it fails and keeps that snapshot without a quorum" messages
done_testing
