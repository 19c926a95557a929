#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Voters can vote to refuse an operation on which their service hangs or crashes. A service that is
# slow on only some replicas must never make them refuse an operation that another replica has
# executed. A replica's vote to refuse must bind it across a restart.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

skip_without python3

# service NAME STATEMENT: write NAME.py, a counter that runs the Python statement before each
# operation
service()
{
	sed "s/^\( *\).*b\"g\".*/\1$2\n&/" "$USER_TEST/Documentation/examples/counter.py" >"$1.py"
	chmod +x "$1.py"
}
service fast 'pass'
service hangs 'name == b"hang" and __import__("signal").pause()'
service slow 'name in (b"hang", b"slow") and __import__("signal").pause()'
service crashes 'assert name != b"bomb"'

run() { boot "$1" --service "exec:./$2.py" --service-time 3s ${3:+"$3"}; }
counts() { [ "$(kv 100 call "$1")" = "$2" ]; }
no_votes() { [ -z "$(find db.? -name 'failure*')" ]; }

# begin SERVICE...: start a new cluster, in which each replica runs its own one of these services
begin()
{
	stop_all
	rm -rf db.* journal.* conf.* status.*
	n=0
	for name; do
		run $n "$name" --genesis
		n=$((n + 1))
	done
	members >out
	counts visits 1 || bail "no answer: $(tail -n 1 log.0)"
	caught_up
}

seconds=300
new_cluster Window=64 CheckpointInterval=32 Heartbeat=10s
found

begin slow slow slow hangs
kv 101 call slow >result 2>&1 &
client=$!
pids="$pids $client"
for i in 0 1 2; do logs $i 'unless a quorum' || bail "replica $i does not time out"; done
halt TERM 0 1 2
check "a slow quorum does not vote to refuse an operation that a replica has executed" no_votes
for i in 0 1 2; do run $i hangs; done
within 300 gone $client
check "with faster services the operation is executed once" [ "$(cat result)" = 1 ]
check "the cluster continues after the slow operation" counts slow 2

begin hangs hangs hangs hangs
check "an operation that hangs on every replica is refused" \
	says 'the operation was skipped' kv 101 call hang
check "no state is lost when a hanging operation is refused" counts visits 2

# Construct a crash in the middle of a vote to refuse an operation: the databases are restored from
# before its batch, which the journals still have. Only replica 0 keeps its vote, as if it had been
# the first to sign and all replicas had been killed then. With ReadOnly, a restart would pad the log
# until the journals no longer have that batch.
sed -i 's/^ReadOnly = yes/ReadOnly = no/; /^#: Fingerprint/d' cluster.conf
begin crashes crashes crashes crashes
halt TERM 0 1 2 3
mkdir before after
cp -a db.? before
for i in 0 1 2 3; do run $i crashes; done
says 'the operation was skipped' kv 101 call bomb || bail "the operation is not refused"
for i in 0 1 2 3; do logs $i 'the replicas skip the operation'; done
halt KILL 0 1 2 3
mv db.? after
cp journal.? after
python3 - after/db.0/members/failure*.*.* <<'END'
import struct, sys
data = open(sys.argv[1], "rb").read()
end = 120 + struct.unpack_from("<I", data, 4)[0]
with open(sys.argv[1].replace("after", "before"), "wb") as vote:
    vote.write(struct.pack("<I", end + 65) + data[4:end + 65])
END

cp -a before/db.0 after/db.[123] .
for i in 0 1 2 3; do run $i fast; done
check "a replica that voted to refuse an operation does not execute it on restart" \
	logs 0 'this replica has voted to skip it'
check "the replica refuses the operation when its peers have the certificate" \
	logs 0 'the replicas skip the operation'
check "the cluster continues without the refused operation" counts bomb 1

halt KILL 0 1 2 3
rm -r db.?
cp -a before/db.? after/journal.? .
for i in 0 1 2 3; do run $i fast; done
check "without a certificate the other replicas execute the operation" counts bomb 2
withdrawn() { kv 100 call visits >out && grep -q 'withdraws its vote' log.0; }
check "the replica withdraws its vote to refuse once its peers have a stable checkpoint" \
	within 300 withdrawn
check "the replica takes part again after withdrawing its vote" votes 0
done_testing
