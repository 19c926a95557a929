#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Archives: updates, interruptions, holes and forks.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

updates() { app log "${1:-archive}" >out; }
update() { updates 2>err; }
verdict() { ctl verify archive -c first.conf; echo $?; }
puts() { seq "$1" "$2" | sed 's/.*/key-&\tvalue-&/' | app load - >/dev/null; }
compact() { app put last 1 && app compact "$(app revision)" >/dev/null; }
count() { cat archive/*/entries | grep -c "$1"; }

init_cluster
cp cluster/cluster.conf first.conf
for n in 0 1 2 3; do join_machine $n; done
updates early
app put first 1
mkdir other && : >other/file
check "a directory with other files is refused" exits 1 'neither an archive nor empty' updates other
head -c 100000 /dev/urandom >large
app put large --file large && app receipt first >proof && puts 1 10
check "an archive begins" update
check_is "it is private" "$(stat -c %a archive)" 700
check_is "it verifies" "$(verdict)" 0
check "with all values" grep -q '^values  *12 of 12' out
check_is "a receipt is an entry too" "$(count '^holds')" 1
update
check "an update without news adds nothing" grep -q '^0 new entries' out

cp -a archive before
puts 11 20 && update && cp before/000001/checkpoint archive/000001
printf 'put\t99' >>archive/000001/entries
check "verify recognizes an interrupted update" exits 1 'interrupted' pbftctl verify archive
update
check_is "the next one repairs it" "$(verdict) $(count key-)" '0 20'

puts 21 3000
for delay in 0.005 0.01 0.02 0.04 0.08; do timeout -s KILL $delay pbft-kv log archive >out 2>&1; done
agree rekey && update
check_is "updates that are killed lose nothing, also across an epoch" "$(verdict) $(count key-)" '0 3000'
rm archive/*/values
puts 3001 3002 && update && verdict >/dev/null
check "an archive goes on without its old values" grep -q '^values  *2 of 3004' out
compact && puts 3003 3004 && update
check_is "a compaction of what it has makes no hole" "$(verdict)" 0

cp -a archive/000001 archive/000002
check "a part that is there twice is no fork" exits 1 'repeats entries' pbftctl verify archive
rm -r archive/000002

app put hidden 1 && app put hidden 0 && pbft-kv compact "$(app revision)" >out && compact
check "a compaction of unsealed events is reported" exits 1 'new hole' updates
check_is "verify ends with 4" "$(verdict)" 4
check_is "and names each compaction that is to blame" "$(grep -c '^hole  *client 100 .* has compacted' out)" 2
updates early 2>err
ctl verify early
check_is "an archive that began before the first write has a hole too" $? 4
has_only_news() { rm -rf archive && updates 2>err && ! grep -q key- archive/*/entries; }
within 120 has_only_news && rm -r archive
check "a new archive says that it begins late" exits 0 'begins after a compaction' updates
check_is "which is no hole" "$(verdict)" 0

app put hidden 2 && updates thief 2>err && compact
has_lost() { rm -rf probe && cp -a archive probe && ! updates probe 2>err; }
within 120 has_lost
check "so are events that another client has sealed first" exits 1 'new hole' updates
check_is "they begin a part" "$(verdict) $(echo archive/0*)" '4 archive/000001 archive/000002'
check "verify names that client too" grep -q '^hole  *client 100 .* has compacted' out
mv archive/000001 lost
check "a missing part is noticed" exits 1 'part 000001 is missing' pbftctl verify archive

rm -r archive && stop 0 1 2 3 && mkdir copy && cp -a m? copy
for n in 0 1 2 3; do run $n; done
app put fork one && update && stop 0 1 2 3 && rm -r m? && mv copy/* .
for n in 0 1 2 3; do run $n; done
app put fork two
check "a rollback of all machines is reported" exits 1 'does not continue' updates
check_is "the archive keeps both histories" "$(verdict) $(count fork)" '4 2'
check "verify calls it a fork" grep -q 'has forked' out

ctl snapshot save backup && restore backup
check "a restored cluster does not continue it" exits 1 'before a restore' updates
done_testing
