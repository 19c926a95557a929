#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Damage to LMDB's own structures makes a replica fetch the state anew, and never stops it for ever.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

file=$(db 3)/data.mdb
page=$(getconf PAGESIZE) round=0

# fill OFFSET COUNT BYTE: overwrite a part of machine 3's database
fill() { head -c "$2" /dev/zero | tr '\0' "$3" | dd of="$file" bs=1 seek="$1" conv=notrunc 2>/dev/null; }

# in_pages_of TEXT OFFSET COUNT BYTE: the same in each of LMDB's pages that has this text
in_pages_of()
{
	grep -abo "$1" "$file" >places || bail "$1 is not in the database"
	while IFS=: read -r place _; do fill $((place / page * page + $2)) "$3" "$4"; done <places
}

copies() { find "$(db 3)" -name 'data.mdb.damaged.*' | wc -l; }

# Start the daemon again if it has crashed, as its unit does.
is_whole()
{
	! gone "$(cat pid.3)" || run 3
	pbftd --dump-records --check --db "$(db 3)" 2>/dev/null | grep -qa "needle-value-$round" &&
		ctl wait "$(db 3)" --active --voting --synced --timeout 1
}

batches()
{
	pbft-bench -c app/cluster.conf -k app/client.key -w put --key-space 200 --warmup 0 -n "$1" \
		>bench 2>&1 || bail "no answer: $(cat bench)"
}

# recovers NAME COMMAND...: damage the stopped replica's database by this command
recovers()
{
	what=$1
	shift
	"$@"
	run 3
	# Only a write to its page meets some damage.
	round=$((round + 1))
	app put needle "needle-value-$round"
	batches 16
	check "damage to $what: the replica gets an intact database, and votes" within 120 is_whole
	stop 3
}

join_all
app put needle needle-value
batches 200
{ votes 3 && kill -ABRT "$(cat pid.3)" && within 120 gone "$(cat pid.3)"; } || bail "machine 3 does not end"
run 3
check "a replica with an intact database returns after a crash" votes 3
check "it keeps that database" [ "$(copies)" = 0 ]
stop 3

recovers "the first two pages" fill 0 $((2 * page)) '\0'
recovers "the file's length" truncate -s $((3 * page)) "$file"
recovers "the list of tables" in_pages_of session 16 64 '\0'
run 3
tidied() { batches 16 && [ "$(copies)" = 0 ]; }
check "the files that were set aside are deleted once it has caught up" within 120 tidied
stop 3
recovers "the offsets in a leaf" in_pages_of needle-value 16 64 '\376'
recovers "the free space in a leaf" in_pages_of needle-value 14 2 '\377'
recovers "the number of a leaf" in_pages_of needle-value 0 8 '\377'
recovers "the type of a leaf" in_pages_of needle-value 10 2 '\0'

# Without its peers it cannot catch up, so the first file may be the last copy.
stop 0 1 2
rm -f "$file".damaged.*
fill 0 $((2 * page)) '\0'
first=$(cksum <"$file")
for _ in 1 2; do
	run 3
	logs 3 ' at batch 0' && stop 3
	fill 0 $((2 * page)) '\0'
done
check_is "after two failures in a row only the first file is kept" \
	"$(cat "$file".damaged.* | cksum)" "$first"
before=$(copies)
run 3 --check
within 120 gone "$(cat pid.3)"
check "with --check the daemon exits instead" grep -q 'data.mdb is damaged' log.3
check "it leaves the file in its place" [ "$(copies)" = "$before" ]
done_testing
