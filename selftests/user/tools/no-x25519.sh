#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Where OpenSSL's configuration offers no X25519, every program names that as the cause.
# shellcheck source=selftests/user/lib.sh disable=SC2317,SC2119 # functions are called by name
. "${0%/*}/../lib.sh"

new_cluster OpenClients=yes
cat >openssl.cnf <<'END'
openssl_conf = init
[init]
alg_section = algorithms
[algorithms]
default_properties = no.such.property=yes
END
export OPENSSL_CONF="$dir/openssl.cnf"

names_it()
{
	program=$1
	shift
	! timeout 60 "$bin/$program" "$@" >out 2>err && grep -q 'libcrypto lacks X25519' err && return
	sed 's/^/# /' err
	return 1
}
check "pbftctl pubkey reports that X25519 is missing" names_it pbftctl pubkey keys/client-100.key
check "pbftctl genconf reports that X25519 is missing" \
	names_it pbftctl genconf --replica "$replicas" --keys other
check "pbftd reports that X25519 is missing" \
	names_it pbftd --userspace -c cluster.conf -k keys/replica-0.key --db db --genesis
check "pbft-kv reports that X25519 is missing" \
	names_it pbft-kv -c cluster.conf -k keys/client-100.key get key
check "pbft-kv --open reports that X25519 is missing" \
	names_it pbft-kv -c cluster.conf --open get key
check "pbft-bench reports that X25519 is missing" \
	names_it pbft-bench -c cluster.conf --keys keys --clients 100
check "pbft-redis reports that X25519 is missing" \
	names_it pbft-redis -c cluster.conf -k keys/client-100.key -l ./socket
done_testing
