#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl init, join and invite, with a directory for each machine instead of systemd.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

PATH=$bin:$PATH
ctl() { pbftctl "$@" >out 2>err; }
refuses() { pattern=$1 && shift && ! ctl "$@" && grep -q -e "$pattern" err; }
logs() { within 120 grep -qs -e "$2" "log.$1"; }
client() { pbft-kv -c c/cluster.conf -k c/client.key -t 120 "$@"; }
machine() { echo "127.0.0.$(($1 + 1)):$port"; }
bundle() { echo "${from:-cluster}/127.0.0.$(($1 + 1))_$port.bundle"; }

# run I: start the daemon of machine I with the command that join has printed
run()
{
	: >"log.$1"
	sh -c "exec $(cat "command.$1") --journal-size 16M" >"log.$1" 2>&1 &
	echo $! >"pid.$1"
	pids="$pids $!"
}

# join_machine I [OPTION...]: set up machine I with pbftctl join, and start its daemon
join_machine()
{
	m=$1
	shift
	pbftctl join "$(bundle "$m")" --userspace --dir "m$m" "$@" >"command.$m" && run "$m"
}

stop() { kill "$(cat "pid.$1")" && within 120 gone "$(cat "pid.$1")"; }
votes() { ctl wait "m$1/r/db" --active --voting --synced --timeout 120; }

# init OPTIONS MACHINE...: run pbftctl init with these options, for the machines with these numbers
init()
{
	options=$1
	shift
	for n; do options="$options $(machine "$n")"; done
	# shellcheck disable=SC2086 # no option has a space
	ctl init $options --set Window=16 --set CheckpointInterval=8
}

few() { ! init '' 0 1 2 && grep -q 'from 4.*FaultModel=crash' err && [ ! -e cluster ]; }
check "init refuses three machines, names the way out, and leaves no files" few
misspelt() { ! init '--set timeout=5s' 0 1 2 3 && grep -q 'init: --set timeout=5s: .*Timeout' err; }
check "init names the setting that is wrong" misspelt
check "init creates a cluster of four machines" init '' 0 1 2 3
check "init configures an administrator and ReadOnly" \
	[ "$(grep -c '^\[Admin\]\|^ReadOnly = yes' cluster/cluster.conf)" = 2 ]
check "only their owner can read the bundles" \
	[ "$(stat -c %a cluster "$(bundle 0)" | xargs)" = '700 600' ]
again() { ! init '' 0 1 2 3 && grep -q 'new directory' err; }
check "a second init overwrites nothing" again

head -n -3 "$(bundle 0)" >short
check "join: a truncated bundle is refused" refuses 'truncated\|damaged' join short --dir none
check "join: a file that is not a bundle is refused" \
	refuses 'not a bundle' join cluster/cluster.conf --dir none
check "join: a refused bundle installs nothing" [ ! -e none ]

# pasted COMMAND...: a bundle that has passed through this filter installs the same files
pasted()
{
	rm -rf p && "$@" <cluster/clients.bundle >pasted && ctl join pasted --dir p &&
		cmp p/client.key cluster/client.key && cmp p/cluster.conf cluster/cluster.conf
}
check "join: a bundle may begin with an empty line" pasted sed '1i\ '
check "join: a bundle may come from a YAML block" pasted sed -e 's/^/    /' -e '1ibundle: |'
check "join: a bundle may be quoted in a mail" pasted sed -e 's/^/> /' -e '1iHello,' -e "\$aRegards"
check "join: a bundle may have a code fence" pasted sed -e '1i~~~' -e "\$a~~~"
uncommented()
{
	grep -v '^#' cluster/clients.bundle >pasted && ctl join pasted --dir bare &&
		cmp bare/client.key cluster/client.key && grep -v '^#' cluster/cluster.conf | cmp bare/cluster.conf -
}
check "join: a bundle may have lost its comments" uncommented
cat "$(bundle 0)" "$(bundle 1)" >two
check "join: two bundles in one file are refused" refuses 'several bundles' join two --dir none
xargs <"$(bundle 0)" >one-line
check "join: a bundle in one line is refused" refuses 'line breaks' join one-line --dir none
sed '1s/format 1/format 3/' "$(bundle 0)" >future
check "join: a later format is refused as such" refuses 'has format 3' join future --dir none
sed 's/$/\r/' cluster/clients.bundle >mailed
check "a client joins, also with a bundle that has CRLF" ctl join mailed --dir c

for i in 0 1 2; do join_machine $i; done
check "three of four machines wait for the last" logs 0 'waits for replica 3 to join'
stop 1
check "another machine's bundle is refused" refuses 'another key' join "$(bundle 2)" --dir m1
check "join: a malformed --listen is refused" \
	refuses 'not a numeric' join "$(bundle 1)" --dir m1 --listen :::
ctl join "$(bundle 1)" --userspace --dir "it's here"
check "the printed command is quoted" sh -c "set -- $(cat out); test -f \"\$4\""
check "joining twice is harmless" join_machine 1
join_machine 3
check "the cluster serves" client put greeting hello
ctl snapshot save m0/r/db early --timeout 120 && ctl init --from early -o unused a b c d
check "a snapshot right after the start lists the clients" \
	[ "$(grep -c '^\[Client\]' unused/cluster.conf)" = 2 ]
check "the command that join prints selects the service mvcc" grep -q -e '--service mvcc' command.0
for i in 0 1 2 3; do votes $i || bail "replica $i does not vote"; done
check "all four replicas started as members of a new cluster" \
	[ "$(grep -l 'the cluster begins' log.? | wc -l)" = 4 ]
stop 0
run 0
check "a restarted replica votes" votes 0
check "a restarted replica does not repeat its first start" \
	[ "$(grep -c 'cluster begins\|joined before' log.0)" = 0 ]

stop 2
rm -r m2
join_machine 2
check "a bundle that is used again after a lost disk is recognized" logs 2 'has joined before'
check "the replica that lost its disk does not vote at once" logs 2 'does not vote yet'
check "the replica that lost its disk votes when it has recovered" votes 2

check "invite: an unknown voter cannot be replaced" refuses 'no voter' invite "$(machine 4)" --replace 9
check "invite: a new machine is invited to replace a voter" \
	ctl invite "$(machine 4)" --replace "$(machine 1)"
join_machine 4
check "the new machine votes" votes 4
check "the replaced machine is released" ctl wait m1/r/db --released --timeout 120
check "the stored value survives the replacement of a machine" [ "$(client get greeting)" = hello ]

# ---- disaster recovery ----------------------------------------------------------------------

ctl snapshot save m0/r/db backup || bail "$(cat err)"
client put later 1
ctl snapshot save m0/r/db other || bail "$(cat err)"
stop_all

# Three replicas that have voted lose their disks and join again. Replica 0 remembers them, so they
# must not start as new replicas.
rm -r m1 m2 m3
run 0
for i in 1 2 3; do join_machine $i; done
for i in 1 2 3; do logs $i 'has joined before' || break; done
check "one surviving disk keeps three replicas from starting as new" \
	[ "$(grep -l 'has joined before' log.[123] | wc -l)" = 3 ]
stop_all

from=rescued
check "init --from creates a cluster of another size and fault model" \
	init '--from backup -o rescued --set FaultModel=crash' 5 6 7
check "join of a restored cluster requires the snapshot" \
	refuses 'by --restore' join "$(bundle 5)" --dir m5
check "join refuses a different snapshot" \
	refuses 'a different one' join "$(bundle 5)" --dir m5 --restore other
check "a machine of the old cluster is not overwritten" refuses 'of another cluster' \
	join "$(bundle 5)" --dir m0 --restore backup
ctl join "$(bundle 5)" --userspace --dir mixed --restore backup && rm -r mixed/r/db &&
	ctl snapshot restore other --unconfirmed -c rescued/cluster.conf --db mixed/r/db
check "join refuses a database that was restored from another snapshot" \
	refuses 'not restored from' join "$(bundle 5)" --dir mixed --restore backup
for i in 5 6 7; do join_machine $i --restore backup; done
check "the same join can be repeated" ctl join "$(bundle 5)" --userspace --dir m5 --restore backup
cp rescued/cluster.conf c
check "the old client's key finds the snapshot's data at the new addresses" \
	[ "$(client get greeting)" = hello ]
check "the new administrator can change the cluster" ctl invite "$(machine 9)" --dir rescued
done_testing
