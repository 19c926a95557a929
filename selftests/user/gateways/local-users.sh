#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Without TLS, the gateways serve only root, their own user, and those whom the operator names.
# shellcheck disable=SC2317,SC2154 # called by name; the libraries' variables

# The user namespace of lib.sh has only one user, so root takes a network namespace alone.
if [ -z "${USER_TEST-}" ] && setpriv --reuid 65534 true 2>/dev/null && unshare -n true 2>/dev/null; then
	USER_TEST=$(cd "${0%/*}/../../.." && pwd) && export USER_TEST
	exec unshare -n sh -c 'ip link set lo up; exec sh "$@"' sh "$0" "$@"
fi
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

as() { uid=$1 && shift && setpriv --reuid "$uid" --regid "$uid" --clear-groups "$@"; }

# gateway PROGRAM [OPTION...]: start it anew as the user 4000
gateway()
{
	[ ! -e pid.g ] || stop g
	program=$1
	shift
	: >log.g
	setpriv --reuid 4000 --regid 4000 --clear-groups "./$program" -c app/cluster.conf \
		-k app/client.key -l "$tcp" -l app/socket "$@" 2>log.g &
	echo $! >pid.g
	pids="$pids $!"
	logs g 'listening on app/socket' || bail "$program does not start: $(cat log.g)"
}

# etcd_says USER PATTERN CURL-ARGUMENT...; redis_says USER PATTERN ARGUMENT...
etcd_says() { u=$1 text=$2 && shift 2 && as "$u" curl -s --noproxy '*' -m 120 "$@" | grep -q -e "$text"; }
redis_says() { u=$1 text=$2 && shift 2 && as "$u" redis-cli "$@" 2>&1 | grep -q -e "$text"; }
# reads USER PATTERN [HOST [CURL-OPTION...]]: ask for the key "first"
reads()
{
	u=$1 text=$2 host=${3:-127.0.0.1}
	shift $(($# > 2 ? 3 : 2))
	etcd_says "$u" "$text" "$@" "http://$host:$tcp/v3/kv/range" -d '{"key":"Zmlyc3Q="}'
}

begin_with()
{
	join_all --service "$1"
	chown -R 4000 app
}

skip_without curl
skip_without redis-cli
as 65534 true 2>/dev/null || skip_all 'only root can act as other users'
chmod 755 .
cp "$bin/pbft-etcd" "$bin/pbft-redis" .
tcp=$((port + 1))
nobody=$(id -un 65534)

begin_with mvcc
gateway pbft-etcd
check "pbft-etcd serves root" reads 0 kvs
check "and its own user" reads 4000 kvs
check "it refuses another user, and names the option" reads 65534 "--allow-user $nobody"
check "so does its log" logs g "--allow-user $nobody"
check "a user without a name is given by number" reads 4001 '--allow-user 4001'
if grep -q ' lo$' /proc/net/if_inet6 2>/dev/null; then
	check "IPv6 serves its own user" reads 4000 kvs '[::1]'
	check "and refuses another" reads 4001 allow-user '[::1]'
	check "a mapped address serves its own user" reads 4000 kvs '[::ffff:127.0.0.1]'
else
	skip "IPv6" "this machine has none"
fi
check "health is open to all" etcd_says 4001 '"health":"true"' "http://127.0.0.1:$tcp/health"
check "so are the metrics" etcd_says 4001 '^pbft_etcd' "http://127.0.0.1:$tcp/metrics"

# The kernel no longer says who owned a socket that was closed before the gateway accepted it.
kill -STOP "$(cat pid.g)"
as 4001 curl -s --noproxy '*' -m 0.5 "http://127.0.0.1:$tcp/v3/kv/put" -d '{"key":"Zmlyc3Q=","value":"Mg=="}'
kill -CONT "$(cat pid.g)"
check "a client that has gone is not taken for root" logs g 'user is unknown'
check_is "its write has no effect" "$(app get first)" 1

gateway pbft-etcd --allow-user "$nobody" --allow-user 4001 --allow-user no-such-user
check "the advice admits the user" reads 65534 kvs
check "also by number" reads 4001 kvs
check "and at a Unix socket" reads 4001 kvs a --unix-socket app/socket
check "others stay out" reads 4002 allow-user
check "also at the Unix socket" reads 4002 allow-user a --unix-socket app/socket
check "an unknown name gets a warning" grep -q 'no user "no-such-user"' log.g
gateway pbft-etcd --allow-group "$(id -gn 65534)"
check "a group admits its members" reads 65534 kvs
check "and nobody else" reads 1 allow-user

stop g 0 1 2 3
rm -r pid.g m? app cluster
begin_with redis
gateway pbft-redis
check "pbft-redis serves root" redis_says 0 '^1$' -p $tcp get first
check "and its own user" redis_says 4000 '^1$' -p $tcp get first
check "it refuses another user" redis_says 65534 "DENIED.*--allow-user $nobody" -p $tcp get first
gateway pbft-redis --allow-user "$nobody"
check "the advice admits the user" redis_says 65534 '^1$' -p $tcp get first
check "also at a Unix socket" redis_says 65534 '^1$' -s app/socket get first
# The client's write may fail before it has read the reason, so the log must have that.
! redis_says 4001 '^1$' -s app/socket get first && logs g 'the user 4001 may not'
ok $? "which refuses others"
done_testing
