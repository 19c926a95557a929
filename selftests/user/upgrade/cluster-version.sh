#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Cluster versions 3 to 6 change results. Each begins only when no voter runs the release before
# it, 0.1.0c, 0.2.0 or 0.3.0, which afterwards refuses the databases and the state.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

too_new="has format $((top_version + 2))"
has_version() { logs "$1" 'the cluster version is now '"${2:-$top_version}"; }
head_has() { pbftd --dump-head --db "$1" --service mvcc | grep -qx "$2"; }

# run_with PROGRAMS I: start machine I with the daemon in this directory.
run_with() { sed -i "s|^[^ ]*pbftd|$1/pbftd|" "command.$2" && run "$2"; }

# restores FORMAT: restore the snapshot for a cluster of this state format
restores()
{
	sed "s/^Id = 0x.*/Id = 1/; s/^StateFormat = 2/StateFormat = $1/" cluster/cluster.conf >restored.conf
	ctl snapshot restore snapshot -c restored.conf --db "restored.$1"
}

join_all
for n in 0 1 2 3; do check "machine $n of a new cluster gets version $top_version" has_version $n; done
app put kept 1 && agree rekey && votes 0 1 2 3
stop 0 1 2 3
ctl snapshot save "$(db 0)" snapshot || bail "no snapshot: $(cat err)"
restores 2
has_value() { "$1/pbftd" --dump-records --db "$2" --service mvcc | tr '\0' ' ' | grep -q 'kept 1'; }
check "a dump of a restored database has the values" has_value "$bin" restored.2
check "a restore keeps the version" head_has restored.2 "version $top_version"
restores 1 && head_has restored.1 'seq 0' && ! head_has restored.1 'version .*'
ok $? "a restore in state format 1 drops it"

if ! build_release 0.1.0c; then
	skip "replicas of 0.1.0c and of today" "this tree has no history"
	done_testing
fi
check "the old release refuses a restored database" \
	exits 1 "$too_new" "$old/pbftd" --dump-head --db restored.2 --service mvcc
"$old/pbftd" --dump-head --check --db restored.1 --service mvcc >out
ok $? "it opens one that was restored in state format 1"
check "it finds the values there" has_value "$old" restored.1

rm -r cluster app m0 m1 m2 m3
init_cluster --set Retain=unset
for n in 0 1 2 3; do pbftctl join "$(bundle $n)" --userspace --dir m$n >command.$n; done
for n in 0 1 2; do run $n; done
run_with "$old" 3
votes 0 1 2 3 || bail "old and new replicas do not work together"
check "the new daemons wait for the old one" logs 0 'next cluster version waits for replica 3:'

# More leases fall due than one tick revokes, so the two versions would differ in their order.
PYTHONPATH=$USER_TEST/userspace/python LD_LIBRARY_PATH=$bin/../lib python3 - <<'END'
import pbft
from struct import pack

with pbft.Client("app/cluster.conf", key="app/client.key", timeout=120) as c:
    for n in range(60):
        grant = bytes([8, 6]) + pack("<QQ", 0, 2)
        c.call(b"\0pbftpk\1" + bytes([0, 64]) + 64 * (pack("<H", len(grant)) + grant))
        c.put(f"held/{n}", "", lease=c.grant(2))
END
none_held() { app range held/ --prefix >held && [ ! -s held ]; }
within 120 none_held && for n in $(seq 20); do app put more "$n"; done && votes 0 1 2 3
ok $? "leases expire in a mixed cluster"
check "no digest has differed" [ -z "$(grep -l 'digest mismatch' log.?)" ]

stop 1
run_with "$old" 1
check "a machine can return to the old release while a voter has it" votes 1
oldest=$old
build_release 0.2.0 || bail "this tree lacks release 0.2.0"
for n in 1 3; do stop $n && run_with "$old" $n && votes $n; done
for n in 0 1 2 3; do check "beside 0.2.0, machine $n gets version 3" has_version $n 3; done
for n in $(seq 20); do app put more "$n"; done
votes 0 1 2 3 && ! grep -q 'digest mismatch\|version is now 4' log.?
ok $? "version 4 waits for 0.2.0, and no digest differs"
stop 0
run_with "$old" 0
check "a machine can return to that release meanwhile" votes 0
build_release 0.3.0 || bail "this tree lacks release 0.3.0"
for n in 0 1 3; do stop $n && run_with "$old" $n && votes $n; done
for n in 0 1 2 3; do check "beside 0.3.0, machine $n gets version 4" has_version $n 4; done
seq -f "large/%g	$(printf %04000d 0)" 100 | app load -
check_is "a list of many pages works there" "$(app range large/ --prefix | wc -l)" 100
votes 0 1 2 3 && ! grep -q 'digest mismatch\|version is now 5' log.?
ok $? "version 5 waits for 0.3.0, and no digest differs"
before=$old
build_release 0.4.0 || bail "this tree lacks release 0.4.0"
for n in 0 1 3; do stop $n && run_with "$old" $n && votes $n; done
for n in 0 1 2 3; do check "beside 0.4.0, machine $n gets version 5" has_version $n 5; done
! agree allow heavy read a share heavy 5 && grep -q 'a share needs cluster version 6' err
ok $? "a share is refused until all voters know it" err
old=$before
for n in 0 1 3; do stop $n && run_with "$bin" $n && votes $n; done
for n in 0 1 2 3; do check "after the last upgrade, machine $n gets version $top_version" has_version $n; done

ctl invite "$(machine 4)" && pbftctl join "$(bundle 4)" --userspace --dir m4 >command.4 &&
	run_with "$oldest" 4
too_old() { ! ctl doctor "$(db 0)" --time 1 && grep -q 'replica 4, runs release 0.1.0' out; }
shows() { ctl cluster "$(db 0)" && grep -q "^ 4 .* standby .* $1\$" out; }
check "doctor reports an old standby" within 120 too_old
check "pbftctl cluster shows its release" within 120 shows 0.1.0
stop 4 && run_with "$bin" 4
check "an upgrade cures that" within 120 ctl doctor "$(db 0)" --time 1

for n in $(seq 40); do app put more "$n"; done
stop 3
run_with "$old" 3
check "the old release refuses the database" logs 3 "$too_new"
within 120 gone "$(cat pid.3)"
find "$(db 3)" -maxdepth 1 -type f -delete
: >log.3
run_with "$old" 3
logs 3 'fetching the state' && ! ctl wait "$(db 3)" --synced --timeout 3
ok $? "without a database, it does not accept the state of the others"
stop 3
run_with "$bin" 3
check "the new release fetches that state" votes 3
stop 3
check "the fetched state keeps the old release out too" \
	exits 1 "$too_new" "$old/pbftd" --dump-head --db "$(db 3)" --service mvcc
done_testing
