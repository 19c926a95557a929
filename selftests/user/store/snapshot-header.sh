#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# The replicas do not confirm the epoch and the time of saving in a snapshot's header. verify must
# not say that they do, and a restore must not rely on them.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
# shellcheck disable=SC2119 # the clusters need no options
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

refuses() { pattern=$1 && shift && ! ctl snapshot "$@" && grep -q -e "$pattern" err; }
marked() { [ "$(awk '/unconfirmed/ { print $1 }' out | xargs)" = "$1" ]; }

# forge FILE EPOCH: write the file "forged", with this epoch and a valid checksum
forge()
{
	python3 - "$@" <<'END' || bail "cannot forge $1"
import hashlib, sys
data = bytearray(open(sys.argv[1], "rb").read())
data[12:16] = int(sys.argv[2]).to_bytes(4, "little")
end = data.rfind(b"kpbft snapshot v1\n") % (len(data) + 1)     # of the trailer
data[end - 32:end] = hashlib.sha256(data[:128] + data[end - 64:end - 32]).digest()
open("forged", "wb").write(data)
END
}

join_all
{ agree rekey && app put a 1 && votes 0 && ctl snapshot save "$(db 0)" saved; } || bail "$(cat err)"
set -- -c cluster/cluster.conf -k cluster/client.key
check "a snapshot of the second epoch is confirmed" within 120 ctl snapshot verify saved "$@"
check "its time of saving is marked as unconfirmed" marked saved
forge saved 1
check "verify refuses an earlier epoch in the header" refuses 'state is of epoch 2' verify forged "$@"
check "restore refuses the running cluster's own file all the same" \
	refuses 'Epoch above 2' restore forged -c cluster/cluster.conf --db no
check "and leaves nothing behind" [ ! -e no ]
forge saved 9
ctl snapshot verify forged "$@"
check "a later epoch in the header is marked as unconfirmed" marked 'cluster saved'
ctl snapshot verify forged "$@" --json
check "also in JSON" python3 -c '
import json
assert json.load(open("out"))["unconfirmed"] == ["epoch", "saved"]'
check "init says how else to move to another service" \
	sh -c '! pbftctl init --from saved --service kv -o no 127.0.0.1 2>err && grep -q "copy the data" err'
stop_all

new_cluster
start_all
ctl snapshot save ./db.0 fixed || bail "$(cat err)"
forge fixed 0
check "with fixed members, verify compares the epoch with the cluster file" within 120 \
	refuses 'state is of epoch 1' verify forged -c cluster.conf -k keys/client-100.key
check "restore refuses the first epoch of the same cluster" \
	refuses 'Epoch above 1' restore forged -c cluster.conf --db no
stop_all

sed -i '/^\[Cluster\]/a Epoch = 7' cluster.conf
ctl snapshot restore fixed --unconfirmed -c cluster.conf --db seventh
check "restore warns if nothing proves the old epoch" grep -q 'does not prove its epoch' err
ctl snapshot save ./seventh restored --stopped || bail "$(cat err)"
forge restored 1
check "the state of a restored cluster shows its epoch" \
	refuses 'Epoch above 7' restore forged -c cluster.conf --db no

pbftctl init --from fixed --unconfirmed --service mvcc -o no 127.0.0.1 2>err
check "init names dump and load as the way from kv to mvcc" grep -q 'pbft-kv dump.*pbft-kv load' err
for i in 0 1 2 3; do rm -r "db.$i" && ctl snapshot restore fixed --unconfirmed -c cluster.conf --db "db.$i"; done
start_all
{ kv 100 put fruit apple && kv 100 dump >records; } || bail "the restored cluster is not dumped"
stop_all
for i in 0 1 2 3; do run $i; done
check "that way leads there" [ "$(app load records >/dev/null && app get fruit)" = apple ]
done_testing
