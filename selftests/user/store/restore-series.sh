#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Revisions rise through any series of restores, whichever snapshot each one takes.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

# The first operation is a read. It comes at once, before any vote on the cluster version.
rises()
{
	file=$1 what=$2
	shift 2
	restore "$file" -c "$file.conf" "$@"
	first=$(app revision) && [ "$first" -gt "$last" ] && app put key "$file" && last=$(app revision)
	ok $? "restoring $what raises the revision"
	diag "revision $last"
}

# A snapshot is kept with its cluster file, by which init recognizes the signers.
save()
{
	{ votes 0 && ctl snapshot save m0 "$1"; } || bail "no snapshot: $(cat err)"
	cp cluster/cluster.conf "$1.conf"
}

join_all
within 120 has_version "$top_version" || bail "the cluster does not reach version $top_version"
last=$(app revision)
save original
rises original "a snapshot"
save restored
rises restored "a snapshot of the restored cluster"
rises restored "that one again"
rises original "the oldest one"
check "revisions have at most 14 digits, as Lua needs" [ ${#last} -le 14 ]

head -c 200 original >truncated
for file in truncated restored; do
	exits 1 snapshot pbftctl join "$(bundle 0)" --userspace --dir refused --restore $file && rmdir refused
	ok $? "a join that refuses the snapshot \"$file\" leaves no file"
done

stop 3 && rm -r m3 && join_machine 3 --restore original && votes 3
ok $? "a machine that has lost its disk joins again with the snapshot" err

# A Byzantine primary may propose any old time. This one is only so far behind that it still proposes.
mkdir behind
printf '#!/bin/sh\ncase "$*" in *m0/*) export LD_PRELOAD=%s CLOCK_AHEAD=-50; esac\nexec %s "$@"\n' \
	"$wrong_clock" "$bin/pbftd" >behind/pbftd
chmod +x behind/pbftd
PATH=$dir/behind:$PATH
rises original "with a primary whose clock is behind"
rises original "with that primary and without Retain" --set Retain=unset
rm -r behind
LD_PRELOAD=$wrong_clock CLOCK_AHEAD=3600 ctl init a b c d --from original -c original.conf -o ahead
check "a bundle from a clock that is ahead is refused" \
	exits 1 'in the future' pbftctl join ahead/a.bundle --userspace --dir a --restore original

# No snapshot of the first cluster shows the revisions of one that was restored at a wrong time.
export LD_PRELOAD="$wrong_clock" CLOCK_AHEAD=86400
rises original "while all clocks are ahead"
unset LD_PRELOAD CLOCK_AHEAD
rises original "with right clocks and --after-revision" --after-revision "$last"
check "they still have at most 14 digits" [ ${#last} -le 14 ]
last=4000000000000000000
rises original "after a revision that exceeds any time" --after-revision $last
save raised
rises raised "a snapshot of that cluster without the option"
save descendant
rises descendant "a snapshot of the next one"
rises raised "its ancestor again"
check "--after-revision needs a snapshot" exits 2 'needs --from' pbftctl init a b c d --after-revision 5
check "StateFormat has no bearing on it" \
	ctl init a b c d -o unformatted --from original -c original.conf --after-revision 5 --set StateFormat=1
sed 's/^Time = .*/&\nAfterRevision = 5/' "$(bundle 0)" >edited.bundle
check "the checksum of a bundle covers it" \
	exits 1 'checksum differs' pbftctl join edited.bundle --userspace --dir a --restore raised

# by_hand I REVISION: start machine I with a database from pbftctl snapshot restore
by_hand()
{
	pbftctl join "$(bundle "$1")" --userspace --dir "m$1" --restore raised >"command.$1" &&
		ctl snapshot restore raised -c cluster/cluster.conf --db "hand.$1" --after-revision "$2" &&
		mv "hand.$1/data.mdb" "$(db "$1")" && run "$1"
}
stop 0 1 2 3
rm -r m?
last=4100000000000000000
for n in 0 1 2 3; do by_hand $n $((last + n / 3)) || bail "$(cat err)"; done
check "a restore by hand takes --after-revision too" [ "$(app revision)" -gt $last ]
check "a replica with another value is noticed" logs 3 'restored from the same snapshot with different'

restore original -c original.conf
cp app/cluster.conf current.conf
stop 0 1 2 3
rm -r m?
ctl snapshot restore original -c cluster/cluster.conf --db by-hand || bail "$(cat err)"
for n in 0 1 2; do join_machine $n --restore original; done
pbftctl join "$(bundle 3)" --userspace --dir m3 --restore original >command.3
mv by-hand/data.mdb "$(db 3)" && run 3
check "a replica that was restored by hand has the founding file's time, and votes" votes 3

restore original -c original.conf
check "an application with the old file is told of a restore" \
	exits 3 'before a restore' pbft-kv -c current.conf -k app/client.key -t 4 get key
done_testing
