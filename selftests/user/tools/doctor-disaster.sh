#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Two of four machines lose their disks. Follow doctor's remedy, which is the disaster recovery of
# backup.rst, and check that nothing is lost.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"
# shellcheck source=selftests/user/libdoctor.sh
. "$USER_TEST/selftests/user/libdoctor.sh"

# shellcheck disable=SC2119 # it needs no option
join_all
app put last words || bail "the cluster does not answer"
votes 0 1 2 3 || bail "a replica does not vote"

stop 3
doctor 3
check "doctor says that a stopped daemon must be started" grep -q 'does not run.*start it' doctor.err
run 3
check "starting it cures that" well 3

stop 2 3
rm -r m2 m3
check "doctor says how to recover from the loss of a quorum" \
	finds 0 quorum 'stop all remaining replicas.*"pbft-convert --rescue" and "pbftctl init --from FILE --unconfirmed"'
stop 0 1
check "the survivors' data is saved" pbft-convert -c cluster/cluster.conf \
	--rescue rescued m0/r/db m0/r/journal m1/r/db m1/r/journal
anew --from rescued --unconfirmed
for n in 0 1 2 3; do join_machine $n --restore rescued || bail "machine $n cannot join"; done
check_is "the new cluster has the last write" "$(app get last)" words
check "doctor finds nothing wrong with it" well 0
done_testing
