#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Tools find the cluster file, key and id without options. Options override the environment,
# which overrides /etc/pbft. An error lists all locations that were tried.
# shellcheck disable=SC2317,SC2119 # called by name
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"

mkdir -p etc/pbft
# here COMMAND...: run the command with the test's directory etc mounted on /etc
here()
{
	# shellcheck disable=SC2016 # the inner shell expands these
	unshare -m sh -c 'mount --bind etc /etc && exec "$@"' sh "$@"
}
if ! here true 2>/dev/null; then
	skip "tools find their files" "this machine allows no mount namespace"
	done_testing
fi
unset PBFT_CLUSTER PBFT_KEY

# exits STATUS TEXT COMMAND...: expect this status, and a line on stderr that contains the text
exits()
{
	want=$1 words=$2
	shift 2
	here "$@" >out 2>err
	got=$?
	[ $got = "$want" ] && grep -qe "$words" err && return 0
	echo "# status $got, wanted $want: $(head -n 1 err)"
	return 1
}

works() { here "$@" >out; }

new_cluster
start_all
kv="$bin/pbft-kv" bench="$bin/pbft-bench" ctl="$bin/pbftctl" site=etc/pbft

for tool in "$kv get first" "$bench"; do
	name=$(basename "${tool%% *}")
	rm -f $site/*
	# shellcheck disable=SC2086 # a list of words
	exits 2 ': -c FILE was not given, PBFT_CLUSTER is not set, and /etc/pbft/cluster.conf does not exist' \
		$tool
	ok $? "$name: without a cluster file, the error lists the locations tried"
	cp cluster.conf $site
	# shellcheck disable=SC2086
	exits 2 ': -k FILE.* was not given, PBFT_KEY is not set, and /etc/pbft/client.key does not exist' $tool
	ok $? "$name: without a key, the error lists the locations tried"
done

cp keys/client-101.key $site/client.key
check "pbft-kv stores a value with the files in /etc/pbft" here "$kv" put fruit apple
check "pbft-kv reads a value with the files in /etc/pbft" [ "$(here "$kv" get fruit)" = apple ]
check "pbft-bench runs with the files in /etc/pbft" works "$bench" -n 5 --warmup 0 -j result
check "pbft-bench runs one client with the default key" grep -q '"clients": 1,' result

mkdir own && cp cluster.conf own && cp keys/client-103.key own/client.key
check "the key beside a named cluster file wins over the machine's" works "$kv" -c own/cluster.conf -i 103 get fruit
check "so it does for pbft-bench" works "$bench" -c own/cluster.conf -i 103 -n 5 --warmup 0
check "and for Python" works env PYTHONPATH="$USER_TEST/userspace/python" LD_LIBRARY_PATH="$bin/../lib" \
	python3 -B -c 'import pbft; assert pbft.Client("own/cluster.conf").id == 103'
ln -sf missing own/client.key
check "a dangling link there is an error" exits 2 'own/client.key: cannot read' "$kv" -c own/cluster.conf get fruit

cp keys/client-102.key $site/client.key
PBFT_KEY=keys/client-103.key
export PBFT_KEY
check "pbft-kv: PBFT_KEY overrides /etc/pbft" works "$kv" -i 103 get fruit
check "pbft-bench: PBFT_KEY overrides /etc/pbft" works "$bench" -i 103 -n 5 --warmup 0
check "pbft-kv: -k overrides PBFT_KEY" works "$kv" -i 100 -k keys/client-100.key get fruit
check "pbft-bench: -k overrides PBFT_KEY" \
	works "$bench" -i 100 -k keys/client-100.key -n 5 --warmup 0
from_pipe() { grep . keys/client-100.key | here "$bench" -k /dev/stdin -n 5 --warmup 0 >out; }
check "pbft-bench reads a key once: it may come from a pipe" from_pipe
check "pbft-bench: --keys and --clients override PBFT_KEY" \
	works "$bench" --keys keys --clients 100-101 -n 5 --warmup 0
exits 2 'client 100 of /etc/pbft/cluster.conf' "$kv" -i 100 get fruit
ok $? "an id that does not match the key is refused"
PBFT_KEY=keys/replica-2.key
exits 2 'the key belongs to no client' "$kv" get fruit &&
	exits 2 'belongs to no client' "$bench" -n 5
ok $? "a replica's key is refused as a client key"
"$ctl" genkey unknown.key
PBFT_KEY=unknown.key
exits 2 'unknown.key: the key belongs to no client in /etc/pbft/cluster.conf' "$kv" get fruit
ok $? "a key that is not in the cluster file is refused"
PBFT_KEY=
check "an empty PBFT_KEY counts as unset" works "$kv" get fruit

echo nonsense >$site/cluster.conf
PBFT_CLUSTER=cluster.conf
export PBFT_CLUSTER
check "PBFT_CLUSTER wins over /etc/pbft" works "$kv" get fruit
PBFT_CLUSTER=$site/cluster.conf
check "-c wins over PBFT_CLUSTER" works "$kv" -c cluster.conf get fruit
PBFT_CLUSTER=none.conf
exits 2 'PBFT_CLUSTER names none.conf: No such file' "$kv" get fruit
ok $? "a PBFT_CLUSTER that names a missing file is an error, with no fallback"
unset PBFT_CLUSTER

exits 2 'go together' "$bench" --keys keys && exits 2 'needs --keys' "$bench" --clients 100-103
ok $? "pbft-bench: --keys needs --clients"
exits 2 either "$bench" --keys keys --clients 100 -k keys/client-100.key
ok $? "pbft-bench: --keys and -k exclude each other"

# ---- the default files of pbftctl
cp cluster.conf $site
here "$ctl" check | grep -q '^/etc/pbft/cluster.conf: cluster 0x'
ok $? "pbftctl check reads /etc/pbft/cluster.conf by default"
rm $site/cluster.conf
exits 2 'CLUSTERFILE was not given, PBFT_CLUSTER is not set, and /etc/pbft/cluster.conf does' "$ctl" check
ok $? "pbftctl check without a cluster file lists the locations tried"
for command in setconf syncconf; do
	exits 2 'missing CLUSTERFILE, and the default file /etc/pbft/r.conf does not exist' "$ctl" $command r
	ok $? "pbftctl $command reports that the instance's cluster file is missing"
done
cp cluster.conf $site/r.conf
exits 2 'missing --key FILE, and the default file /etc/pbft/r.key does not exist' "$ctl" setconf r
ok $? "pbftctl setconf reports that the instance's key file is missing"
cp keys/client-100.key $site/r.key
exits 1 '/etc/pbft/r.conf: the key of /etc/pbft/r.key is that of client 100' "$ctl" setconf r
ok $? "pbftctl setconf reads the instance's default cluster file and key file"
echo nonsense >$site/r.conf
exits 1 '^pbftctl syncconf: /etc/pbft/r.conf:1: ' "$ctl" syncconf r
ok $? "pbftctl syncconf reads the instance's default cluster file"
done_testing
