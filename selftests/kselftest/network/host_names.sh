#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Kernel replicas whose endpoints are host names follow new addresses while they run. Several
# programs then share a key, and pbftctl doctor gets the daemons' reports through the module.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

# move I HOST: give replica I the address of host number HOST, and update the entry for its name
move()
{
	ip -n "$NS$1" addr flush dev eth0 && ip -n "$NS$1" addr add "$(address "$2")/24" dev eth0 &&
		sed -i "s/.* r$1\$/$(address "$2") r$1/" "$FAKE_HOSTS"
}

# start_named I [OPTION]: start a daemon that configures the kernel replica I
start_named()
{
	background "pbftd-$1" ip netns exec "$NS$1" pbftd -i "$NAME" -c "$CONF" \
		-k "$KEYS/replica-$1.key" --db "$T/db$1" --journal-mode none ${2:+"$2"}
}

# Succeed if syncconf finds nothing to change. Use --dry-run, so that only the daemon can have
# updated the addresses.
nothing_to_sync()
{
	changes=$(in_ns 0 pbftctl syncconf "$NAME" "$CONF" --dry-run 2>&1) && [ -z "$changes" ]
}

need_module
need fake-hosts.so
make_net 4
make_conf 4 CheckpointInterval=16 Window=64 Timeout=2s
export FAKE_HOSTS="$T/hosts"
for id in 0 1 2 3; do
	sed -i "s/$(address $id):/r$id:/" "$CONF"
	# Leave the name of replica 3 unresolvable for now; it is added below.
	[ $id = 3 ] || echo "$(address $id) r$id" >>"$FAKE_HOSTS"
done
LD_PRELOAD=$(command -v fake-hosts.so)
export LD_PRELOAD
start_named 0 --genesis
first_daemon=$PID
for id in 1 2 3; do start_named $id --genesis; done
check "three names resolve, and the cluster serves" kv put first 1
echo "$(address 3) r3" >>"$FAKE_HOSTS"
check "the fourth replica joins when its name appears" wait_until \
	in_ns 3 pbftctl wait "$NAME" --seq 1 --synced --timeout 10

for id in 0 1 2 3; do move $id $((id + 20)) || bail "replica $id does not move"; done
check "all four get new addresses, and the cluster serves" kv put second 2
# Wait, because a quorum can serve the put before replica 0 has resolved all names again.
check "the module has the new address" wait_until shows 0 "$(address 21):"
check "syncconf finds nothing to change" wait_until nothing_to_sync

grep -v ' r1$' "$FAKE_HOSTS" >"$T/fewer-hosts"
for command in syncconf "setconf --key $KEYS/replica-0.key"; do
	# shellcheck disable=SC2086 # a command and its options
	check "${command%% *} succeeds although a name does not resolve" \
		in_ns 0 env FAKE_HOSTS="$T/fewer-hosts" pbftctl $command "$NAME" "$CONF"
	check "${command%% *} keeps the last address of that name" shows 0 "$(address 21):"
done

end "$first_daemon" KILL
FAKE_HOSTS=$T/fewer-hosts
start_named 0
FAKE_HOSTS=$T/hosts
check "a daemon restarts although a name does not resolve" \
	wait_until grep -qs "cannot resolve r1" "$T/pbftd-0.log"
check "the restarted daemon keeps the last address of that name" shows 0 "$(address 21):"
cp "$FAKE_HOSTS" "$T/fewer-hosts"

jobs=
for job in 1 2 3 4; do
	records "$T/$job.rec" "${job}00" "${job}09" 3000
	kv load "$T/$job.rec" >"$T/$job.log" 2>&1 &
	jobs="$jobs $!"
done
for job in $jobs; do
	wait "$job"
	ok $? "one of four programs with one key loads large records"
done
check "a fifth program with the same key verifies the records" kv verify "$T/4.rec"

all_checked()
{
	in_ns 0 pbftctl doctor --time 3 -k "$KEYS/client-100.key" >"$T/doctor.log" 2>&1
	grep -x 'Nothing is wrong\.' "$T/doctor.log"
}
check "doctor checks daemons and results, and finds nothing wrong" wait_until all_checked
