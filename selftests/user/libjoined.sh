# shellcheck shell=sh disable=SC2154 # lib.sh sets the variables
# SPDX-License-Identifier: GPL-2.0
# Additions to lib.sh for a cluster as users get it, from pbftctl init and join. Machine I has the
# directory mI and the log log.I, and the application's machine has the directory app. Source
# lib.sh first, and not libmembers.sh.

PATH=$bin:$PATH

# The test's own address of machine I, the bundle that init or invite has written for it, and its
# database, by which pbftctl finds its daemon.
machine() { echo "127.0.0.$(($1 + 1)):$port"; }
bundle() { echo "${from:-cluster}/127.0.0.$(($1 + 1))_$port.bundle"; }
db() { echo "m$1/r/db"; }

# ctl ARGUMENT...: run pbftctl, with its output in the files out and err
ctl() { pbftctl "$@" >out 2>err; }

# app ARGUMENT...: run pbft-kv on the application's machine, with a timeout of $seconds
app() { pbft-kv -c app/cluster.conf -k app/client.key -t "${seconds:-120}" "$@"; }

# logs I PATTERN: wait until machine I has logged a line that matches
logs() { within 120 grep -qs -e "$2" "log.$1"; }

# run I [OPTION...]: start the daemon of machine I with the command that join has printed
run()
{
	m=$1
	shift
	: >"log.$m"
	sh -c "exec $(cat "command.$m") --journal-size 16M \"\$@\"" sh "$@" >"log.$m" 2>&1 &
	echo $! >"pid.$m"
	pids="$pids $!"
}

# join_machine I [OPTION...]: set up machine I by pbftctl join with these options, and start it
join_machine()
{
	m=$1
	shift
	pbftctl join "$(bundle "$m")" --userspace --dir "m$m" "$@" >"command.$m" && run "$m"
}

# stop NAME...: shut down the processes of the files pid.NAME, and wait until they have exited
stop()
{
	for m; do kill "$(cat "pid.$m")" || return; done
	for m; do within 120 gone "$(cat "pid.$m")" || return; done
}

# votes I...: wait until these machines vote and have caught up
votes()
{
	for m; do ctl wait "$(db "$m")" --active --voting --synced --timeout 120 || return; done
}

# init_cluster [OPTION...]: run pbftctl init for the machines 0 to 3, and let the application's
# machine join. Only the window differs from the defaults, so that small journals suffice.
init_cluster()
{
	ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" --set Window=16 \
		--set CheckpointInterval=8 "$@" || bail "init failed: $(cat err)"
	ctl join cluster/clients.bundle --dir app || bail "the client cannot join: $(cat err)"
}

# join_all [OPTION...]: init_cluster, then start all machines and wait for their first answer
join_all()
{
	init_cluster "$@"
	for n in 0 1 2 3; do join_machine $n || bail "machine $n cannot join"; done
	app put first 1 || bail "the cluster does not answer: $(tail -n 1 log.0)"
}

# has_version N: succeed if the cluster has this cluster version
has_version()
{
	ctl members -c app/cluster.conf -k app/client.key --timeout 120 && grep -q "cluster version $1" out
}

# restore FILE [OPTION...]: end the machines 0 to 3, and make them a new cluster from this snapshot,
# with these options of init. The directory cluster, and the application's file, are then its own.
restore()
{
	snapshot=$1
	shift
	for n in 0 1 2 3; do gone "$(cat "pid.$n")" || stop $n; done
	rm -rf m? cluster.old && mv cluster cluster.old
	ctl init "$(machine 0)" "$(machine 1)" "$(machine 2)" "$(machine 3)" --set Window=16 \
		--set CheckpointInterval=8 --from "$snapshot" "$@" || bail "init failed: $(cat err)"
	cp cluster/cluster.conf app
	for n in 0 1 2 3; do join_machine $n --restore "$snapshot" 2>err || bail "$(cat err)"; done
}

# agree STEP...: let the administrator write, sign and submit a change
agree()
{
	pbftctl change -c cluster/cluster.conf "$@" >next &&
		ctl sign next -c cluster/cluster.conf -k cluster/admin.key &&
		ctl submit next -c cluster/cluster.conf -k cluster/client.key --timeout 120
}
