#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Four organisations found a cluster of kernel replicas from cards. It gives receipts and signed
# backups, also after a change of keys that three of them sign.
# shellcheck source-path=SCRIPTDIR disable=SC2034,SC2317 # for lib.sh; functions are called by name
. "$(dirname "$0")/../../lib.sh"

at() { (cd "org$1" && shift && in_ns c "$@") >out 2>err; }
proves() { pbftctl verify "$1" -c founding.conf | grep -q "$2"; }

need_module
make_net 4
cd "$T" || exit 1
for id in 0 1 2 3; do
	mkdir org$id
	at $id pbftctl card org$id "$(endpoint $id)" || bail "there is no card: $(cat err)"
done
pbftctl init org?/*.card --set Window=16 --set CheckpointInterval=8 --set Timeout=4s >out ||
	bail "init failed"
fingerprint=$(pbftctl check founding.conf | sed -n 's/^fingerprint  *//p')
for id in 0 1 2 3; do
	{ at $id pbftctl join ../founding.conf --fingerprint "$fingerprint" &&
		in_ns $id pbftctl join "org$id/cluster/$(address $id)"*.bundle --dir m$id >out; } ||
		bail "join failed: $(cat err)"
	background "pbftd-$id" ip netns exec "$NS$id" sh -c "exec $(cat out) --journal-size 16M"
done
for id in 0 1 2 3; do
	check "replica $id votes in the kernel" wait_until wait_kernel $id --voting
done
check "an organisation writes its own key" at 0 pbft-kv -t "$DEADLINE" put /org0/price 12
at 1 pbft-kv -t "$DEADLINE" put /org0/price 1
check "another may not" grep -q 'permission denied' err
at 2 pbft-kv -t "$DEADLINE" receipt /org0/price && mv out before
check "three administrators renew the replicas' keys" at 0 pbftctl apply rekey --timeout "$DEADLINE" \
	-k cluster/admin.key -k ../org1/cluster/admin.key -k ../org2/cluster/admin.key
at 3 pbft-kv -t "$DEADLINE" receipt /org0/price && mv out after
for receipt in before after; do
	check "the founding file verifies a receipt from $receipt that" proves $receipt '^author  *org0 '
done
check "a client saves a backup" at 3 pbftctl snapshot save ../backup --timeout "$DEADLINE"
check "a quorum has signed it" proves backup '^signed '
