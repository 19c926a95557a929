# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Runs the cases of lists.py and streams.py on the cluster of user/libjoined.sh. Source
# user/lib.sh, lib.sh and user/libjoined.sh first, in this order.
# shellcheck disable=SC2154 # variables of other files

export PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib"
needs_modules etcd3 h2

# serve NAME PROGRAMS ENDPOINT [OPTION...]: start the gateway of this directory on the application's
# machine, with the log log.NAME and the file pid.NAME
serve()
{
	name=$1 program=$2/pbft-etcd
	shift 2
	"$program" -c app/cluster.conf -k app/client.key --timeout 120 -l "$@" 2>"log.$name" &
	echo $! >"pid.$name"
	pids="$pids $!"
	logs "$name" listening || bail "pbft-etcd does not start: $(cat "log.$name")"
}

# during TEXT SCRIPT [ARGUMENT...]: like cases, with TEXT before the name of each result
during()
{
	export CASE_PREFIX="$1: "
	shift
	cases "$@"
	unset CASE_PREFIX
}
