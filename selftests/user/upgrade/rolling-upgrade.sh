#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A cluster of the previous release, which is built from git's history, is upgraded one replica at a
# time, while a client of that release writes. Both releases must work together with either as
# primary, and replicas lose their databases meanwhile. One cluster comes from init. The other comes
# from genconf by way of --migrate. It has no journals, and its file has neither StateFormat nor
# Encrypt, so it also takes the way of upgrade.rst to the new defaults.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119,SC2016 # called by name, or by eval
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

build_release previous pbftctl pbft-kv || skip_all "this tree has no history"

# serve I PROGRAMS [OPTION...]: start machine I with the pbftd in the directory PROGRAMS
serve()
{
	who=$1
	sed -i "s|^[^ ]*pbftd |$2/pbftd |" "command.$who"
	programs=$2
	shift 2
	# run gives a journal's size, which the previous release refuses if it has no journal.
	[ "$programs" = "$bin" ] || grep -q -e --journal "command.$who" || set -- --journal-mode none "$@"
	run "$who" "$@"
}

restart() { stop "$1" && serve "$@" && votes "$1"; }
crash() { kill -9 "$(cat "pid.$1")" && within 60 gone "$(cat "pid.$1")"; }
field_of() { pbftctl show "$(db "$1")" --json | sed -n "s/^ *\"$2\": \"*\([^\",]*\).*/\1/p" | head -n 1; }

# put NAME: store 50 records, the last one with --logged, and read that one back
put()
{
	seq 49 | sed "s|.*|$1/&\tvalue &|" >records
	printf '%s/50\tvalue 50\n' "$1" | cat records - >>expected
	app -q load records >load.log && app put --logged "$1/50" 'value 50' &&
		[ "$(app get "$1/50")" = 'value 50' ]
}

same_records() { cat expected written >all && app -q verify all >verify.log; }
receipt_says() { app receipt "$1" >proof && pbftctl verify proof -c cluster/cluster.conf | grep "$2"; }
old_app() { "$old/pbft-kv" -c app/cluster.conf -k app/client.key -t 120 "$@"; }

# all_store VERSION: succeed if all databases have this cluster version. The logs would not do,
# because a replica may get it by a state transfer. Each attempt brings a checkpoint nearer.
all_store()
{
	old_app put version "$1" || return
	for m in 0 1 2 3; do
		pbftd --dump-head --db "$(db "$m")" 2>err | grep -qw "version $1" || return
	done
}

# Write new keys until the file "enough" exists, and list the acknowledged ones in "written".
write_keys()
{
	count=0
	until [ -e enough ]; do
		count=$((count + 1))
		old_app put "load/$count" $count || return
		printf 'load/%s\t%s\n' $count $count >>written
		sleep 0.1
	done
}

# is_primary I: make replica I the primary
is_primary()
{
	primary=$(field_of "$1" primary)
	[ "$primary" = "$1" ] || ctl step-down "$(db "$primary")" --timeout 10
	[ "$primary" = "$1" ]
}

# loses_database I PROGRAMS: the replica keeps its journal, and must fetch a state of its peers
loses_database()
{
	stop "$1" && rm "$(db "$1")/data.mdb" && put "lost-$1" && serve "$1" "$2" && votes "$1"
}

same_checkpoint()
{
	[ "$(for n in 0 1 2 3; do field_of "$n" checkpoint_digest; done | uniq -c | awk '{ print $1 }')" = 4 ]
}

# A replica whose state differs fetches that of the others, so only its log shows the difference.
agree_on_state() { put "$1" && within 120 same_checkpoint && ! grep 'digest mismatch' log.?; }

# upgrade NAME: upgrade the cluster, which has the last version of the previous release
upgrade()
{
	"$old/pbftctl" snapshot save "$(db 0)" "$1.snapshot" >out || bail "no snapshot is saved"
	write_keys &
	writer=$! pids="$pids $!"
	within 120 [ -s written ] || bail "the client does not write"
	check "$1: replicas 1 and 3 are upgraded" eval 'restart 1 "$bin" && restart 3 "$bin"'
	within 120 is_primary 0 || bail "replica 0 does not become the primary"
	check "$1: both releases agree under an old primary" agree_on_state old-primary
	crash 0
	check "$1: after its crash, a new primary serves with one old backup" put new-primary
	serve 0 "$old"
	check "$1: the old replica catches up" votes 0
	crash 1
	check "$1: after the new primary's crash, an old one serves" put old-again
	serve 1 "$bin"
	check "$1: the new replica catches up" votes 1
	check "$1: a new replica recovers from the loss of its database" loses_database 3 "$bin"
	check "$1: so does an old one" loses_database 2 "$old"
	check "$1: a third replica is upgraded" restart 0 "$bin"
	check "$1: both releases still agree" agree_on_state three-new
	check "$1: the version stays while one replica is old" eval "! grep 'is now $top_version' log.?"
	check "$1: the last replica is upgraded" restart 2 "$bin"
	check "$1: the replicas enable version $top_version" within 120 all_store "$top_version"
	check "$1: they agree under its rules" agree_on_state upgraded
	: >enough
	check "$1: no write of the old client has failed" wait $writer
	check "$1: the old client is still served" old_app put old-client 1
	stop 3
	check "$1: the previous release refuses the database" exits 1 'format\|version' \
		sh -c "exec timeout 60 $(sed "s|^[^ ]*pbftd |$old/pbftd |" command.3)"
	serve 3 "$bin"
	check "$1: the refusal has done no harm" votes 3
}

# ---- a cluster from init
PATH=$old:$PATH
init_cluster
for n in 0 1 2 3; do join_machine $n || bail "machine $n cannot join"; done
PATH=$bin:$PATH
within 120 all_store $((top_version - 1)) || bail "$old_version does not enable its version"
put first || bail "the cluster does not answer: $(tail -n 1 log.0)"
upgrade init
check "init: the cluster begins a new epoch" agree rekey
check "init: no record is lost" same_records
check "init: the cluster file gets the fingerprint" ctl members -c cluster/cluster.conf
check "init: a record from before the upgrade has a receipt" receipt_says first/50 '^value  *value 50$'
check "init: that of a later one names its author" receipt_says upgraded/50 '^author .*client '
stop_all

# ---- a cluster from genconf
rm -r m? app cluster expected written enough
mkdir app
"$old/pbftctl" genconf --replica "0=$(machine 0),1=$(machine 1),2=$(machine 2),3=$(machine 3)" \
	--clients 100 --set Window=16 --set CheckpointInterval=8 --keys keys -o app/cluster.conf
cp keys/client-100.key app/client.key
! grep 'StateFormat\|Encrypt' app/cluster.conf || bail "genconf of $old_version writes more than it did"
for n in 0 1 2 3; do
	mkdir -p m$n/r
	echo "pbftd --userspace -c app/cluster.conf -k keys/replica-$n.key --db $(db $n)" >command.$n
	serve $n "$old" --genesis
done
printf 'early\tvalue\n' >expected
old_app put early value || bail "the cluster does not answer: $(tail -n 1 log.0)"
for n in 0 1 2 3; do restart $n "$old" --migrate || bail "replica $n does not restart"; done
check "genconf: --migrate leads to version $((top_version - 1))" \
	within 120 all_store $((top_version - 1))
upgrade genconf
crash 2
rm -r m2/r/*
serve 2 "$bin" --genesis
check "genconf: a replica that has lost its disk recovers, although it has --genesis" votes 2
put last || bail "the cluster does not answer"
for n in 0 1 2 3; do crash $n; done
for n in 0 1 2 3; do run $n; done
check "genconf: with its new journals, the cluster survives the crash of all replicas" \
	eval 'votes 0 1 2 3 && same_records'
stop 0 1 2 3
cp app/cluster.conf plaintext.conf
sed -i '/^\[Cluster\]/a Encrypt = yes' app/cluster.conf
for n in 0 1 2 3; do run $n; done
check "genconf: the cluster turns encryption on" agree_on_state encrypted
check "genconf: it no longer answers in plaintext" within 120 \
	exits 3 'this client has Encrypt = no' pbft-kv -c plaintext.conf -k app/client.key -t 1 get early
check "genconf: no record is lost" same_records
done_testing
