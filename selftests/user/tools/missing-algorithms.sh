#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# If libcrypto lacks one algorithm, each program either works without it or names it.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

lacking=$USER_TEST/build/bin/lacking-host.so
[ -f "$lacking" ] || bail "$lacking is not built"

# without ALGORITHM COMMAND...: run the command with a libcrypto that lacks the algorithm
without()
{
	algorithm=$1
	shift
	timeout 130 env LD_PRELOAD="$lacking" LACKS_ALGORITHM="$algorithm" "$@" >out 2>err
}

# names ALGORITHM COMMAND...: the command must fail, and name the algorithm once
names()
{
	! without "$@" && [ "$(grep -c "libcrypto lacks $1, which" err)" = 1 ] && return
	sed 's/^/# /' err
	return 1
}

join_all --set OpenClients=yes
client="-c app/cluster.conf -k app/client.key"
# shellcheck disable=SC2086 # $client is a list of options
{
	check "a client encrypts without libcrypto's SipHash" \
		without SIPHASH pbft-kv $client -t 120 put key 1
	check "a client needs no AES-256-CTR" without AES-256-CTR pbft-kv $client -t 120 get key
	for algorithm in AES-256-GCM Ed25519; do
		check "pbft-kv names $algorithm" names $algorithm pbft-kv $client get key
		check "pbft-kv --open names $algorithm" \
			names $algorithm pbft-kv -c app/cluster.conf --open get key
		check "pbft-redis names $algorithm" names $algorithm pbft-redis $client -l ./socket
	done
	check "pbft-kv status names AES-256-GCM" names AES-256-GCM pbft-kv $client status
}
check "pbftctl init names Ed25519" names Ed25519 pbftctl init a:1 b:1 c:1 d:1 -o other
pbftctl change -c cluster/cluster.conf set Timeout=5s >next || bail "no change to sign"
check "pbftctl sign names Ed25519" \
	names Ed25519 pbftctl sign next -c cluster/cluster.conf -k cluster/admin.key
stop 3
for algorithm in AES-256-GCM AES-256-CTR Ed25519; do
	check "pbftd names $algorithm" names $algorithm sh -c "exec $(cat command.3)"
done
done_testing
