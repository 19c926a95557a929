#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A new cluster is encrypted and durable unless its operator asks for something else. An existing one
# keeps the meaning of its file, and can reach those defaults.

# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@"; }
logs() { within 60 grep -q -e "$2" "log.$1"; }
all_log() { logs 0 "$1" && logs 1 "$1" && logs 2 "$1" && logs 3 "$1"; }
finds() { ctl doctor ./db.0 --time 1 >found; grep -q "$1" found; }
has() { [ "$(kv 100 get "$1")" = "$2" ]; }
afresh() { stop_all; rm -rf db.? status.? keys; }
restores() { ctl snapshot restore saved --unconfirmed -c "$1" --db "$2" >out; }
warns() { exits 0 "$1" ctl check "$2" >out; }
megabytes() { echo $(($(stat -c %s "$1") >> 20)); }

# usual I [OPTION...]: start a replica as the usage line shows, without the options of the library
usual()
{
	r=$1
	shift
	: >"log.$r"
	"$bin/pbftd" --userspace -c "${conf:-cluster.conf}" -k "keys/replica-$r.key" --db "db.$r" "$@" \
		>"log.$r" 2>&1 &
	echo $! >"pid.$r"
	pids="$pids $!"
}

small() { usual "$@" --journal-size 16M; }

# end SIGNAL I...
end()
{
	signal=$1
	shift
	for r; do kill "-$signal" "$(cat "pid.$r")"; done
	for r; do wait "$(cat "pid.$r")" 2>/dev/null; done
}

# ---- a new cluster
new_cluster Window=16 CheckpointInterval=8 Heartbeat=5min
check "genconf turns encryption on" grep -qx 'Encrypt = yes' cluster.conf
ctl check cluster.conf >out 2>err
check "check does not warn of such a file" [ ! -s err ]
usual 0 --genesis
for i in 1 2 3; do small $i --genesis; done
kv 100 put balance 100 || bail "the cluster does not answer: $(tail -n 1 log.0)"
all_ready
check "a daemon keeps a journal of 256 MB without being asked" [ "$(megabytes db.0/journal)" = 256 ]
end KILL 0 1 2 3
for i in 0 1 2 3; do usual $i; done
check "an acknowledged write survives the crash of all replicas" has balance 100
all_ready
end TERM 3
rm db.3/data.mdb
usual 3
check "a replica that has lost its database keeps the journal beside it" logs 3 ': [1-9][0-9]* records replayed'
check "that replica votes" logs 3 ' ready at'
ctl snapshot save ./db.0 saved >out || bail "there is no snapshot"
end KILL 3
for file in journal data.mdb; do
	before=$(ls -i db.3/$file)
	exits 1 'would replace' ctl snapshot save ./db.3 db.3/$file >out &&
		[ "$(ls -i db.3/$file)" = "$before" ]
	ok $? "a snapshot does not replace a replica's $file"
done
rm db.3/journal
exits 1 'was not found.*--last-checkpoint' ctl snapshot save ./db.3 partial --stopped && [ ! -e partial ]
ok $? "a crashed replica is not saved without its journal"

afresh
new_cluster Window=288 CheckpointInterval=96
usual 0 --genesis
check "the default journal is large enough for a larger window" logs 0 ' ready at'
check "that journal has more than 256 MB" [ "$(megabytes db.0/journal)" -gt 256 ]
usual 1 --genesis --journal-mode none
logs 1 ' ready at' && [ ! -e db.1/journal ]
ok $? "--journal-mode none keeps no journal"
mkdir other && touch other/file
exits 1 'holds other files' "$bin/pbftd" -u -c cluster.conf -k keys/replica-2.key --db other &&
	[ ! -e other/journal ]
ok $? "no journal is created in a directory that is refused"

# ---- a typed file without an Encrypt line
afresh
new_cluster Window=16 CheckpointInterval=8 Encrypt=no
sed '/^Encrypt/d' cluster.conf >typed.conf
check "check warns of a missing Encrypt line" warns 'plaintext.*no Encrypt line' typed.conf
check "check warns of Encrypt = no" warns 'plaintext.*has Encrypt = no' cluster.conf
exits 1 'no Encrypt line' ctl snapshot restore saved -c typed.conf --db restored && [ ! -e restored ]
ok $? "a restore refuses such a file"
for i in 0 1 2 3; do conf=typed.conf small $i --genesis; done
check "--genesis names the missing line" all_log 'typed.conf has no Encrypt line'
# A replica that starts late finds no peer, and waits.
refuses() { grep -q 'would travel in plaintext' log.?; }
check "--genesis refuses to begin the cluster" within 60 refuses
stop_all
check "the refusal leaves no database and no journal" [ -z "$(find . -path './db.?/*')" ]

# ---- plaintext on request
ctl genkey admin.key
ctl found -c cluster.conf --admin admin.key keys/replica-?.key >founded.conf
check "found keeps Encrypt = no" restores founded.conf restored
ctl init a b c d --set Encrypt=no >out
check "init writes Encrypt = no" restores cluster/cluster.conf restored2
for i in 0 1 2 3; do usual $i --genesis --journal-mode none; done
check "a cluster with Encrypt = no begins" kv 100 put balance 200
all_ready
check "doctor reports plaintext" within 60 finds '^note.*travel in plaintext'

# ---- an existing cluster, which has neither an Encrypt line nor journals
cp typed.conf cluster.conf
for i in 0 1 2 3; do
	end TERM $i
	small $i
	check "replica $i gets a journal, and votes again" within 120 grep -q ' ready at' log.$i
done
end KILL 0 1 2 3
for i in 0 1 2 3; do usual $i --genesis; done
check "the cluster then survives a crash, also if its command lines keep --genesis" has balance 200
end KILL 0 1 2 3
rm -r db.3
small 3 --genesis
check "a replica that has lost its disk waits for its peers" logs 3 'asks its peers'
for i in 0 1 2; do usual $i --genesis; done
check "it then ignores --genesis" logs 3 'genesis is ignored'
check "it recovers, and votes" within 120 grep -q ' ready at' log.3
stop_all
sed -i 's/^Window.*/&\nEncrypt = yes/' cluster.conf
for i in 0 1 2 3; do usual $i; done
check "the cluster has its data after encryption was turned on in its files" has balance 200
kv 100 put balance 300 || bail "the encrypted cluster does not answer"

# ---- all replicas get their first journals at once
stop_all
rm db.?/journal
for i in 0 1 2 3; do small $i; done
check "replicas that have all lost their votes say what to do" all_log 'too many replicas.*Disaster recovery'
stop_all
ctl snapshot save ./db.0 last --stopped >out 2>&1 && rm -r db.? keys && new_cluster
for i in 0 1 2 3; do ctl snapshot restore last --unconfirmed -c cluster.conf --db db.$i >out && small $i --genesis; done
check "that way loses nothing" has balance 300
done_testing
