#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tools read a database from another PID namespace, in which they have the daemon's process id.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

if ! unshare -pfm true 2>/dev/null; then
	skip "tools in another container" "this machine allows no PID namespace"
	done_testing
fi

# contained PID COMMAND...: run the command as process 1 or 2 of a new namespace
contained()
{
	case $1 in
	1) shift && unshare -pf "$@" ;;
	2) shift && unshare -pf sh -c '"$@"; exit' sh "$@" ;;
	esac >out 2>err
}

# run_contained I PREFIX: start machine I in a new namespace, by a shell with this prefix
run_contained()
{
	pbftctl join "$(bundle "$1")" --userspace --dir "m$1" >"command.$1" || bail "machine $1 cannot join"
	unshare -pf --kill-child sh -c "$2 $(cat "command.$1") --journal-size 16M; exit" >"log.$1" 2>&1 &
	containers="$containers $!"
}

containers=''
trap 'kill -9 $containers 2>/dev/null; finish' EXIT
init_cluster --service kv
run_contained 0 exec
run_contained 1 ''
{ join_machine 2 && join_machine 3 && app put fruit apple; } || bail "the cluster does not answer"

for pid in 1 2; do
	m=$((pid - 1))
	{ votes "$m" && ctl snapshot save "$(db "$m")" outside; } || bail "$(cat err)"
	check "snapshot save works as process $pid, like the daemon" \
		contained $pid pbftctl snapshot save "$(db "$m")" inside
	check "its snapshot is intact" ctl snapshot verify inside
	contained $pid pbftd --db "$(db "$m")" --dump-records
	check "pbftd --dump-records works as process $pid" grep -q apple out
done
check "compact works as process 1, on the directory of join" contained 1 pbftctl compact m0 --timeout 3
contained 1 pbftctl snapshot save "$(db 0)" no/such/file
check "a tool that fails there keeps its exit status" [ $? = 1 ]

read_only()
{
	! unshare -m sh -c 'mount --bind -o ro m0 m0 && exec pbftctl snapshot save m0/r/db x' 2>err &&
		grep -q 'mounted read-only' err
}
check "a volume that is mounted read-only is named as the cause" read_only
done_testing
