#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Four loaded replicas lose their power, and every subset of them is rescued. A seed chooses when
# each one dies, and whether one has failed before. SEED is the first seed, and SEEDS their number.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2086 # called by name; ids have no spaces
. "${0%/*}/../lib.sh"
export LC_ALL=C TMPDIR="$dir"

# writer CLIENT: store records until the process is ended, and note those that are acknowledged
writer()
{
	[ -e "$dir/records.$1" ] || seq -f "$1/%g	value" 100000 >"$dir/records.$1"
	exec "$bin/pbft-kv" -q -c cluster.conf -k "keys/client-$1.key" --acked "acked.$1" \
		load "$dir/records.$1"
}

crash() { kill -9 "$(cat "pid.$1")" && within 60 gone "$(cat "pid.$1")"; }
acked() { cat acked.10? | wc -l; }
has_acked() { [ "$(acked)" -ge "$1" ]; }

# cut_power SERVICE FAILED WRITES [REPLICA PAUSE]...: kill the replica FAILED, if there is one, and
# after that many more writes the others, in this order
cut_power()
{
	new_cluster Window=16 CheckpointInterval=8 Timeout=500ms
	for i in 0 1 2 3; do
		VOLATILE_FILE=j.$i LD_PRELOAD=$USER_TEST/build/bin/power-cut.so \
			start $i --genesis --service "$1" --journal j.$i --journal-size 16M
		echo $pid >pid.$i
	done
	all_ready
	for client in 100 101 102; do
		: >acked.$client
		writer $client &
		pids="$pids $!"
	done
	within 120 has_acked 1 || bail "the cluster does not answer"
	[ ! -e "pid.$2" ] || { crash "$2" && rm "pid.$2"; }
	within 120 has_acked $(($(acked) + $3)) || bail "the cluster does not go on"
	shift 3
	while [ $# -gt 0 ]; do
		[ "$2" = 0 ] || sleep "$2"
		[ ! -e "pid.$1" ] || kill -9 "$(cat "pid.$1")"
		shift 2
	done
	stop_all 2>/dev/null
	sort acked.10? >acked
}

said() { sed -n "s/^ *\"$2\": \"*\([^\",]*\).*/\1/p" "report.$1" | head -n 1; }

# keys_of NAME: restore the snapshot NAME, unless an equal one was, and list its keys in keys.NAME
keys_of()
{
	id=$(said "$1" id)
	if [ ! -e "keys.$id" ]; then
		"$bin/pbftctl" snapshot restore "snapshot.$1" --unconfirmed -c new.conf --db "db.$id" >/dev/null &&
			"$bin/pbftd" --dump-records --db "db.$id" >records || return
		tr '\0' '\n' <records | grep -vx value | sort >"keys.$id"
	fi
	ln -s "keys.$id" "keys.$1"
}

# rescue SET: rescue the replicas whose ids are the digits of SET
rescue()
{
	# shellcheck disable=SC2046 # two words a replica
	"$bin/pbft-convert" -c cluster.conf --json --rescue "snapshot.$1" \
		$(echo "$1" | sed 's/./db.& j.& /g') >"report.$1" && keys_of "$1"
}

lacks() { comm -23 "$1" "$2" | wc -l; }

loses_nothing()
{
	for set in 0123 012 013 023 123 01 02 03 12 13 23; do
		rescue $set || return
		echo "$set: batch $(said $set batch), $(lacks acked keys.$set) writes are lost"
		[ "$(lacks acked keys.$set) $(said $set complete)" = '0 true' ] || return
	done
}

# has_prefix I: only a replica that has missed a view change may have other batches than the log
has_prefix()
{
	[ "$(said "$1" batch)" -le "$(said 0123 batch)" ] && [ "$(lacks "keys.$1" keys.0123)" = 0 ] &&
		return
	echo "$1 has other batches than the log"
	for j in 0 1 2 3; do "$bin/pbftctl" journal dump j.$j; done | grep -qi 'view.change'
}

admits_losses()
{
	for i in 0 1 2 3; do
		rescue $i && has_prefix $i && [ "$(said $i complete) $(said $i confirmed)" = 'false 0' ] ||
			return
		[ "$(lacks acked keys.$i)" = 0 ] || short=$((short + 1))
	done
}

saves_the_same()
{
	"$bin/pbftctl" snapshot save "./db.$1" "snapshot.saved" --stopped --json >report.saved &&
		keys_of saved && cmp keys.saved "keys.$1"
}

first=${SEED:-$(($(od -An -N3 -tu4 /dev/urandom)))} short=0 writes=0
tap_log=$dir/log
for seed in $(seq "$first" $((first + ${SEEDS:-3} - 1))); do
	{ mkdir "$dir/$seed" && cd "$dir/$seed"; } || bail "no directory"
	plan=$(awk -v seed="$seed" 'function pick(n) { return int(rand() * n) } BEGIN {
		srand(seed)
		printf "%s %s %d", pick(2) ? "kv" : "mvcc", pick(2) ? "none" : pick(4), 1 + pick(3000)
		at = pick(4); step = 1 + 2 * pick(2)
		for (i = 0; i < 4; i++)
			printf " %d %s", (at + i * step) % 4, pick(2) ? 0 : pick(30) / 1000
	}')
	diag "SEED=$seed: $plan"
	cut_power $plan
	sed 's/^Id = 0x.*/Id = 0x1/' cluster.conf >new.conf
	writes=$((writes + $(acked)))
	check "seed $seed: any two or more survivors have all acknowledged writes" loses_nothing
	check "seed $seed: one survivor has a prefix, and admits that" admits_losses
	check "seed $seed: its snapshot by pbftctl has the same" saves_the_same $((seed % 4))
	cd "$dir" && rm -r "$seed"
done
diag "$writes writes were acknowledged, and $short single survivors lacked some"
done_testing
