#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow break-in.rst while an application writes. The replica on m3 forges its answers throughout,
# and does not agree to its replacement. With the argument "primary", it is the primary until then.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

role=${1-backup}
primary() { pbftctl cluster | awk '$1 ~ /\*$/ { print $2 }'; }
m3_has_role() { case $role:$(primary) in primary:m3:7000 | backup:m[124]:7000) ;; *) false ;; esac; }
hand_on() { m3_has_role || { on "$(primary | cut -d : -f 1)" pbftctl step-down r >messages 2>&1 && false; }; }
m3_runs() { kill -0 "$(cat "$MACHINES/m3/run/pbft@r.pid")"; }
doctor_says() { command pbftctl doctor --time 1 | grep -q "$1"; }

# Each write must succeed at its first attempt.
write()
{
	count=0
	until [ -e enough ]; do
		count=$((count + 1))
		through_gateway put "written/$count" "$count" >/dev/null 2>>lost || echo "$count" >>lost
		echo "$count" >>written
		sleep 0.1
	done
}

has_written() { [ "$(wc -l <written)" -ge "$1" ]; }
writes_go_on() { within 120 has_written $(($(wc -l <written) + 3)); }

before()
{
	[ -e written ] || return 0
	case $line in
	# A finding is exit status 4.
	'pbftctl doctor') line='command pbftctl doctor || [ $? = 4 ]' ;;
	'pbftctl invite '*) check "m3 is still the $role" m3_has_role ;;
	'pbftctl apply forget '*) check "m3 has kept its private key" within 120 on m3 "grep -q 'keeps its key' /run/pbft@r.log" ;;
	esac
	writes_go_on || bail "the application cannot write"
}

skip_without etcdctl
boot
follow start/install.rst 'Start the cluster'
export PBFT_CLUSTER=cluster/cluster.conf PBFT_KEY=cluster/client.key
{ pbftctl invite m3 --client && scp cluster/m3.bundle m3: && on m3 pbftctl join m3.bundle &&
	on m3 pbft-kv get greeting; } >messages 2>&1 || bail "m3 gets no client: $(cat messages)"

# A daemon that cannot overwrite its key file never declares itself ready for a new epoch.
mkdir "$MACHINES/m3/run/hostile"
ln -s "$bin/pbftctl" "$bin/pbft-kv" "$MACHINES/m3/run/hostile"
ln -s "$bin/byzantine-pbftd" "$MACHINES/m3/run/hostile/pbftd"
{ on m3 systemctl stop pbft@r &&
	on m3 'ln -sfn hostile /run/programs && mount -n --bind -o ro /etc/pbft/r.key /etc/pbft/r.key &&
		systemctl start pbft@r && pbftctl wait r --active --voting --synced --timeout 2min' &&
	on m3 pbftctl snapshot save r - >backup; } 2>messages || bail "m3 is not taken over: $(cat messages)"
check "m3 is the $role" within 120 hand_on
unset PBFT_CLUSTER PBFT_KEY

: >written
write &
writer=$!
check "the gateway names m3 by itself" \
	within 120 grep -q 'replica 2 (m3) contradicted the other replicas' "$MACHINES/app1/run/pbft-etcd.log"
follow operate/break-in.rst
check "m3 has run throughout" m3_runs
check "its client is refused" exits 1 '' on m3 pbft-kv -t 3 put greeting forged

on m1 systemctl stop pbft@r
check "the cluster then survives the loss of m1" writes_go_on
: >enough
wait $writer
check "none of $(wc -l <written) writes has failed" [ ! -s lost ]
through_gateway get --prefix written/ --print-value-only | sort -n | cmp - written
ok $? "the cluster has them all"
check_is "it has the earlier data too" "$(greeting)" hello

# The page's test of the disk has the other outcome on a correct replica with a damaged value.
on m1 'systemctl start pbft@r && pbftctl wait r --active --voting --synced --timeout 2min' >messages
database=$MACHINES/m4/var/lib/pbft/r/db/data.mdb
grep -abo hello "$database" | while IFS=: read -r place _; do
	printf J | dd of="$database" bs=1 seek="$place" conv=notrunc 2>/dev/null
done
check "a damaged disk gives wrong results too" within 120 doctor_says 'Replica 3 returns wrong'
commands_of operate/break-in.rst | sed -n '/ recover /s/m3/m4/p' | sh >messages 2>&1
grep -q ' [1-9][0-9]* damaged' messages
ok $? "the page tells it from a lie" messages
check "the repair ends them" within 120 doctor_says 'tolerates 1 more failure'
done_testing
