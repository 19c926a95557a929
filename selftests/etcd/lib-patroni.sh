# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
#
# Runs Patroni on the gateway at $endpoint. Source lib.sh first. The test is skipped if a
# program is missing.
# shellcheck disable=SC2154 # variables of the other libraries

for path in /usr/lib/postgresql/*/bin; do PATH=$path:$PATH; done

# start_node NAME NUMBER: start a Patroni node, whose ports depend on NUMBER, and set $pid.
start_node()
{
	cat >"$1.yml" <<END
scope: demo
name: $1
restapi: {listen: "127.0.0.1:$((port + 10 + $2))", connect_address: "127.0.0.1:$((port + 10 + $2))"}
etcd3: {hosts: "$endpoint"}
bootstrap:
  dcs: {ttl: 30, loop_wait: 2, retry_timeout: 14}
  initdb: [no-sync]
  pg_hba: [host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
postgresql:
  listen: 127.0.0.1:$((port + 20 + $2))
  connect_address: 127.0.0.1:$((port + 20 + $2))
  data_dir: $dir/$1
  pgpass: $dir/$1.pgpass
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  parameters: {unix_socket_directories: "", fsync: "off", shared_buffers: 16MB}
END
	# Run as nobody, because the test is root in its user namespace and PostgreSQL refuses root.
	HOME=$dir unshare --map-user=nobody --map-group=nogroup patroni "$1.yml" >"$1.log" 2>&1 &
	pid=$!
	pids="$pids $pid"
}

sql() { psql -XAtq -h 127.0.0.1 -p $((port + 20 + $1)) -U postgres -c "$2" 2>/dev/null; }
answers() { [ "$(sql "$1" "$2")" = "$3" ] || ! sleep 1; }

skip_without patroni postgres psql etcdctl
unshare --map-user=nobody true 2>/dev/null || skip_all 'no user namespaces'
