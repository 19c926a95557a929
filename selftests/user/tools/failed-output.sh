#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# No program succeeds when its output cannot be written, and no message has control characters.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"

notices()
{
	program=$1
	shift
	timeout 120 "$bin/$program" "$@" >/dev/full 2>err
	case $? in 0 | 124) ;; *) grep -q 'No space left' err && return ;; esac
	sed 's/^/# /' err
	return 1
}

new_cluster
start_all --service redis
all_ready
for program in pbftctl pbftd pbft-kv pbft-bench pbft-etcd pbft-redis pbft-service \
	pbft-service-check pbft-convert; do
	check "$program --help fails if its output cannot be written" notices $program --help
	check "$program --version fails if its output cannot be written" notices $program --version
done
check "pbftd --dump-head fails if its output cannot be written" notices pbftd --dump-head --db db.0
check "pbftd --dump-records fails if its output cannot be written" \
	notices pbftd --dump-records --backup --db db.0
check "pbftctl show fails if its output cannot be written" notices pbftctl show ./db.0
check "pbftctl genkey fails if its output cannot be written" notices pbftctl genkey
export PBFT_CLUSTER=cluster.conf PBFT_KEY=keys/client-100.key
check "pbft-kv status fails if its output cannot be written" notices pbft-kv status
check "pbft-kv --backup dump fails if its output cannot be written" notices pbft-kv --backup dump
check "pbft-redis --json fails if its output cannot be written" \
	notices pbft-redis --json -l ./socket

# escapes PROGRAM ARGUMENT...: succeed if the program's error message shows $text with its control
# characters escaped, and has only printable characters
text=$(printf 'a\033[2J\302\233\nb')
escapes()
{
	program=$1
	shift
	"$bin/$program" "$@" >out 2>err
	grep -qF 'a\x1b[2J\xc2\x9b\nb' err && ! LC_ALL=C grep -q '[^ -~]' err
}
kv 100 put "$text" "$text" || bail "put failed"
check "a value in a conflict is escaped" escapes pbft-kv cas "$text" old new
check "a key that list cannot print is escaped in the error" escapes pbft-kv list
printf '%s\0other\0' "$text" >pairs
check "a key that differs is escaped in the output of verify" escapes pbft-kv -0 verify pairs
check "a file name is escaped in pbftctl's error" escapes pbftctl check "$text"
check "a file name is escaped in pbftd's log" \
	escapes pbftd --userspace -c "$text" -k keys/replica-0.key --db none
check "an argument is escaped in pbftd's usage error" escapes pbftd --sync "$text"
for program in pbftd pbft-kv pbft-bench pbft-etcd pbft-redis pbft-service-check pbft-convert; do
	check "an unknown option is escaped in the error of $program" escapes $program "--$text"
done

kv 100 put large "$(printf %050000d 0)" && kv 100 put not-utf-8 "$(printf '\355\240\200')"
check "a dump reports the full disk even if binary data follows the failed write" \
	notices pbft-kv --backup dump
done_testing
