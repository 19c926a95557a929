#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Proactive recovery on demand. Bits flip in a running replica's database under load. The
# replica must rotate its keys, find the damage and repair it from its peers, without affecting
# clients.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

need strings
make_net 4
# The timeout is long, so that a slow machine causes no view change.
make_conf 4 CheckpointInterval=16 Window=64 Timeout=60s Heartbeat=60s
start_cluster k k k k

recover()
{
	in_ns "$1" pbftctl recover "$NAME"
}

# generation_of I J: print the generation of J's keys that I knows
generation_of()
{
	in_ns "$1" pbftctl show "$NAME" | sed -n "s/^  replica $2: .* generation //p"
}

knows_generation()
{
	[ "$(generation_of "$1" "$2")" = "$3" ]
}

db_of()
{
	echo "$T/$NAME-db$1/data.mdb"
}

# damage WORD I: flip a bit of every copy of WORD in replica I's database. Use a value that LMDB
# stores on overflow pages, because only a put of that key moves them.
damage()
{
	spots=$(places "$1" "$(db_of "$2")")
	[ -n "$spots" ] || return 1
	for at in $spots; do
		flip "$(db_of "$2")" $((at + 3))
	done
}

# keep_loading: load the same records repeatedly until the file $T/enough exists
keep_loading()
{
	while [ ! -e "$T/enough" ]; do
		kv_as 101 load "$T/one.rec" || return 1
		echo again >>"$T/rounds"
	done
}

rounds_reach()
{
	[ "$(wc -l <"$T/rounds")" -ge "$1" ]
}

stored()
{
	[ -n "$(places "$1" "$(db_of "$2")")" ]
}

# ---- requests for a recovery that must wait or be refused ----------------------------

check "a new replica reports no recovery" field_is 0 recovery = none
check "the daemon is asked to recover before the first checkpoint" recover 0
check "a second recovery is refused while one is under way" \
	refused "a proactive recovery is already running" recover 0
check_is "the recovery waits for a stable checkpoint" "$(field 0 recovery)" running
end "$(daemon_pid 1)"
wait_field 1 bound = false
check "a replica without a daemon cannot recover" refused \
	"no daemon is bound to this instance, so the state cannot be checked" recover 1
start_daemon 1
check "the restarted daemon binds" wait_field 1 bound = true

# ---- damage under load ----------------------------------------------------------------

hay=$(head -c 3000 /dev/zero | tr '\0' .)
check "a value to be damaged is stored" kv put needle "straight-needle-in-the-hay$hay"
background monitor ip netns exec "${NS}3" pbftctl monitor "$NAME"
wait_until grep -qs ^snapshot "$T/monitor.log"
records "$T/one.rec" 1 100
: >"$T/rounds"
background load keep_loading
LOAD=$PID
check "load is under way" wait_until rounds_reach 1
check "the recovery that waited for a checkpoint completes" wait_kernel 0 --recovered
check_is "the recovery of an intact replica finds no damage" \
	"$(fields 0 recovery pages_checked pages_damaged)" "done 2048 0"
check "the value is in the database" wait_until stored straight-needle 3
check "the scrub that follows the start is over, and cannot repair the damage first" \
	wait_until grep -q 'scrub has verified' "$T/pbftd-$NAME-3.log"
check "a bit of the value is flipped in the database" damage straight-needle 3
in_ns 3 pbftctl recover "$NAME" --wait --timeout "$WAIT_MAX" >"$T/report" 2>&1
check_is "pbftctl recover --wait succeeds on the damaged replica" $? 0
diag "$(cat "$T/report")"
check "the recovery report lists one damaged and repaired page" grep -q \
	'^r: recovery done, 2048 of 2048 pages checked at [0-9]*, 1 damaged, 1 repaired, ended [0-9-]*T[0-9:]*[+-]..:.., key generation 1$' \
	"$T/report"
check_is "show reports one damaged and repaired page" \
	"$(fields 3 recovery recovery_scheduled pages_damaged pages_repaired)" "done false 1 1"
for id in 0 1 2; do
	check "replica $id has seen the new keys of replica 3" wait_until knows_generation $id 3 1
	check "a recovery of an intact replica starts" recover $id
	check "the recovery of an intact replica completes" wait_kernel $id --recovered
	check_is "the intact replica has found no damage" \
		"$(fields $id recovery pages_damaged)" "done 0"
done
for id in 1 2; do
	check "replica $id is accepted under its new keys" wait_until knows_generation 3 $id 1
done
check "replica 0 is accepted under the keys of its second recovery" \
	wait_until knows_generation 3 0 2
for id in 0 1 2 3; do
	check_is "replica $id dropped nothing for a MAC" "$(field $id drop_mac)" 0
done
check "the load continues after the recoveries" \
	wait_until rounds_reach $(($(wc -l <"$T/rounds") + 1))
check "the monitor has reported the beginning and end of the recovery" \
	wait_until sh -c "grep -q '^recovery-begun $NAME: ' $T/monitor.log &&
	grep -q '^recovery-ended $NAME: ' $T/monitor.log"
touch "$T/enough"
check "the load ends without an error" wait_load
check_is "no view change has occurred" "$(field 0 view)" 0
check "all records of the load are stored" kv verify "$T/one.rec"
agree_suite 0 1 2 3
# on_record GENERATION: succeed if replica 3's database has stored this key generation.
on_record()
{
	in_ns 3 pbftd --dump-head --db "$T/$NAME-db3" | grep -qx "generation $1"
}
check "replica 3 rotates to key generation 2" in_ns 3 pbftctl rotate-key "$NAME" 2
check "the daemon stores the new key generation" wait_until on_record 2
end "$(daemon_pid 3)"
check "the repaired database is intact" pbftd --dump-head --check --db "$T/$NAME-db3"

# ---- the key generation survives a restart of the replica --------------------------------

for generation in 100 200; do
	check "replica 0 rotates to key generation $generation" \
		in_ns 0 pbftctl rotate-key "$NAME" $generation
	check "a peer accepts the new key generation" wait_until knows_generation 3 0 $generation
done
check "a recovery starts at key generation 200" recover 0
check "the recovery from key generation 200 completes" wait_kernel 0 --recovered
check_is "the recovery advances to key generation 201" "$(field 0 key_id)" 201
check "a peer accepts key generation 201" wait_until knows_generation 3 0 201
crash 3
check "the instance of replica 3 is recreated" kernel_setconf 3
check "the recreated instance comes up" kernel_up 3
check_is "the recreated instance starts at key generation 0" "$(field 3 key_id)" 0
start_daemon 3
check "the daemon restores the stored key generation" wait_field 3 key_id = 2
start_load two 102 200
check "the recreated replica votes again" wait_voting 3
check "the recreated replica accepts the key generation of replica 0" \
	wait_until knows_generation 3 0 201
check "the load completes while the recreated replica rejoins" wait_load
agree_suite 0 1 2 3

# ---- instances that cannot run a recovery --------------------------------------------------

crash 3
check "an instance with the null service is configured" \
	in_ns 3 pbftctl setconf "$NAME" "$CONF" --key "$KEYS/replica-3.key" --service null
check "a recovery of the null service is refused" refused \
	"this instance runs the null service, which has no state to recover" recover 3
in_ns 3 pbftctl del "$NAME"
check "an instance is configured and left down" kernel_setconf 3
check "a recovery of an instance that is down is refused" \
	refused "the instance is down: bring it up first" recover 3
check_is "pbftctl recover refuses --timeout without --wait" \
	"$(in_ns 3 pbftctl recover "$NAME" --timeout 3 2>&1 |
	head -n 1)" "pbftctl recover: --timeout without --wait"
