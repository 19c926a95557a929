#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A replica reports that its database or journal was deleted, moved or replaced, and keeps serving.
# shellcheck source=selftests/user/lib.sh disable=SC2119
. "${0%/*}/../lib.sh"

new_cluster
mkdir dir.0 dir.1 dir.2 dir.3
for i in 0 1 2 3; do start $i --genesis --journal dir.$i/journal --journal-size 16M; done
all_ready
if filefrag -v dir.0/journal >extents 2>&1; then
	! grep -q unwritten extents
	ok $? "a new journal has no unwritten extents"
else
	skip "a new journal has no unwritten extents" "filefrag cannot list extents here"
fi

rm -r db.1 dir.1/journal
check "a replica logs that its database was deleted" \
	within 60 grep -q 'database db.1/data.mdb was deleted' log.1
check "a replica logs that its journal was deleted" \
	within 60 grep -q 'journal dir.1/journal was deleted' log.1
cp dir.2/journal copy && mv copy dir.2/journal && cp db.2/data.mdb copy && mv copy db.2/data.mdb
check "a replica logs that its journal was replaced" \
	within 60 grep -q 'journal dir.2/journal was replaced' log.2
check "a replica logs that its database was replaced" \
	within 60 grep -q 'database db.2/data.mdb was replaced' log.2
mv dir.3 elsewhere
check "a replica logs that the directory of its journal was moved" \
	within 60 grep -q 'dir.3/journal was deleted or moved' log.3
mv elsewhere dir.3
check "a replica logs that its journal was moved back" \
	within 60 grep -q 'is back in its place' log.3
check "the cluster still answers" kv 100 put key value
[ "$(grep -c 'while in use' log.1)" = 2 ] && ! grep -q 'while in use' log.0
ok $? "each lost file is reported once, and an intact replica reports none"
done_testing
