#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Bit flips in a journal, its superblocks, a database, and data read from the disk. The damage
# must be detected, and the replica must recover by itself or from its peers.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"
# shellcheck source-path=SCRIPTDIR source=../../lib-disk.sh
. "$(dirname "$0")/../../lib-disk.sh"

FLIPS=${FLIPS:-40}
BLOCK=4096

# random LIMIT: set RANDOM_IS to the next pseudorandom number below LIMIT. SEED fixes the sequence.
random()
{
	RANDOM_AT=$(((RANDOM_AT * 1103515245 + 12345) % 2147483648))
	RANDOM_IS=$((RANDOM_AT / 8 % $1))
}

records_in()
{
	pbftctl journal dump "$1" 2>/dev/null | grep '^ .* [A-Z]' | sha256sum
}

# frame_from_end N: print the offset of the Nth frame from the end of the journal copy $T/whole
frame_from_end()
{
	pbftctl journal dump "$T/whole" | sed -n 's/^ *\([0-9][0-9]*\) [A-Z].*/\1/p' | uniq |
		tail -n "$1" | head -n 1
}

# Flip one random bit of the journal at a time. pbftctl must detect each flip that loses records,
# except in the last few frames, where damage looks like a write that never happened.
flips()
{
	pbftctl journal dump "$T/whole" | grep -q '^ .* [A-Z]' || return 1
	all=$(records_in "$T/whole")
	used=$((2 * BLOCK + $(frame_from_end 1)))
	tail=$((2 * BLOCK + $(frame_from_end 4)))
	seen=0 harmless=0 late=0
	n=0
	while [ $n -lt "$FLIPS" ]; do
		n=$((n + 1))
		random $used
		flip "$T/whole" "$RANDOM_IS"
		if ! pbftctl journal verify "$T/whole" >"$T/flip" 2>&1; then
			grep -q "records that were durable are missing" "$T/flip" || {
				echo "bit at $RANDOM_IS: $(cat "$T/flip")"
				return 1
			}
			seen=$((seen + 1))
		elif [ "$(records_in "$T/whole")" = "$all" ]; then
			harmless=$((harmless + 1))	# the bit was in padding or in a superblock
		elif [ "$RANDOM_IS" -ge $tail ]; then
			late=$((late + 1))
		else
			echo "bit at $RANDOM_IS: unnoticed: $(cat "$T/flip")"
			return 1
		fi
		flip "$T/whole" "$RANDOM_IS"
	done
	echo "$seen recognised, $harmless harmless, $late at the end"
	[ $seen -gt 0 ] && [ "$(records_in "$T/whole")" = "$all" ]
}

# comes_back NAME CLIENT: check that replica 3 restarts as non-voting from its damaged journal, and
# votes again under load from CLIENT
comes_back()
{
	link 3 down
	check "$1: the replica comes up" up_on_disk 3
	check "$1: the replica starts as non-voting" field_is 3 mute = true
	check "$1: show reports the damage" field_is 3 damaged = true
	link 3 up
	start_daemon 3
	start_load "load$2" "$2" 300
	check "$1: the replica resumes voting" wait_voting 3
	check "$1: the load ends without an error" wait_load
	agree_suite 0 1 2 3
	crash 3
}

# Store records, and succeed if replica 3 has written more than FRAMES frames. It writes few while
# it does not vote, for example because it has left the view alone.
# shellcheck disable=SC2317 # called by name
writes_beyond()
{
	kv load "$T/later.rec" && field_is 3 frames -gt "$1"
}

refuses_db()
{
	ip netns exec "${NS}3" timeout -k 5 60 pbftd -i "$NAME" --db "$T/$NAME-db3" "$@"
}

# empty_db NAME: restart daemon 3 with an empty database, and check that it fetches the state
empty_db()
{
	rm -rf "$T/$NAME-db3"
	start_daemon 3
	check "$1: the daemon binds with an empty database" wait_field 3 bound = true
	check "$1: no votes were lost" field_is 3 mute = false
	agree_suite 0 1 2 3
	end "$(daemon_pid 3)"
	check "$1: the refetched database is intact" pbftd --dump-head --check --db "$T/$NAME-db3"
}

diag "SEED=$SEED"
RANDOM_AT=$((SEED % 2147483648))
need_module
need_disks 200
make_net 4
make_conf 4 CheckpointInterval=8 Window=16 Timeout=2s
start_on_disk
records "$T/one.rec" 1 300
check "records are stored" kv load "$T/one.rec"
check "a value to be damaged later is stored" kv put needle "straight-needle-in-the-hay"
agree_suite 0 1 2 3

# ---- damaged journals ----------------------------------------------------------------

crash 3
journal=$(journal_of 3)
disk-log copy "$journal" "$T/whole"
check "$FLIPS bit flips: each that loses records before the journal's tail is detected" flips
diag "$(cat "$T/check")"

flip "$journal" 20
link 3 down
check "a superblock is damaged: the replica comes up" up_on_disk 3
check "a superblock is damaged: the replica keeps its votes by the other one" \
	field_is 3 mute = false
link 3 up
start_daemon 3
check "a put succeeds after the damage to a superblock" kv put after one
agree_suite 0 1 2 3
crash 3
# The restart has rewritten the damaged superblock, so both are intact. Now damage both.
flip "$journal" 20
flip "$journal" $((BLOCK + 20))
comes_back "both superblocks are damaged" 100

# The replica has replaced its damaged journal with a new one. Damage a frame in the middle of that.
at=$((2 * BLOCK + $(disk-log copy "$journal" "$T/whole" && frame_from_end 40)))
flip "$journal" $((at + 200))
comes_back "a frame in the middle is damaged" 101

# For a while, corrupt one byte of each write to the disk. Then write intact frames, which prove
# that the damage is not a torn tail. Both need load, because the journal has just been reset.
check "the replica restarts from its new journal" up_on_disk 3
start_daemon 3
disk_fault 3 flakey % 0 0 1 5 corrupt_bio_byte 60 w 255 0
start_load rotten 102 300
check "the load completes while the disk silently corrupts writes" wait_load
agree_suite 0 1 2 3
disk_well 3
records "$T/later.rec" 1 20
check "records are stored after the disk stops corrupting writes" \
	wait_until writes_beyond $(($(field 3 frames) + 4))
agree_suite 0 1 2 3
crash 3
comes_back "the disk has corrupted writes" 103

# ---- damaged databases ---------------------------------------------------------------

rm -rf "$T/$NAME-db3"
check "the replica comes up without its database" up_on_disk 3
start_daemon 3
agree_suite 0 1 2 3
end "$(daemon_pid 3)"
for at in $(places straight-needle "$T/$NAME-db3/data.mdb"); do
	flip "$T/$NAME-db3/data.mdb" $((at + 3))
done
# Test --check first, because a running daemon would detect and repair the value by itself.
check "a damaged value: pbftd --check finds it" \
	refused "a page does not match its digest" refuses_db --check
start_daemon 3
check "a damaged value: a daemon without --check starts" wait_field 3 bound = true
check_is "a damaged value: the client still reads the correct one" \
	"$(kv get needle)" "straight-needle-in-the-hay"
# A result needs three equal replies. With a second faulty replica there may be none, but no wrong one.
in_ns 1 ip link set eth0 down
case $(kv -t 5 get needle; echo "status $?") in
'status 3' | 'straight-needle-in-the-hay'?'status 0') true ;;
*) false ;;
esac
ok $? "a damaged value: the client does not accept it when another replica is cut off"
in_ns 1 ip link set eth0 up
wait_all wait_active
end "$(daemon_pid 3)"
empty_db "a damaged value"

pages=$(($(stat -c %s "$T/$NAME-db3/data.mdb") / BLOCK))
dd if=/dev/urandom of="$T/$NAME-db3/data.mdb" bs=$BLOCK seek=2 count=$((pages - 2)) conv=notrunc \
	2>/dev/null
check "damaged pages: pbftd --check finds them" refused "$NAME-db3: " refuses_db --check
empty_db "damaged pages"

dd if=/dev/zero of="$T/$NAME-db3/data.mdb" bs=$BLOCK count=2 conv=notrunc 2>/dev/null
check "a database whose first pages are zeroed is refused" refused "damaged" refuses_db
empty_db "zeroed first pages"
