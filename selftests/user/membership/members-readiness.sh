#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A change that would leave the cluster unable to work, or to change again, does not take effect.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

journal_size=16M
new_cluster Window=16 CheckpointInterval=8 Timeout=500ms
found
for m in 0 1 2 3; do boot $m --genesis --service redis; done
members >out

# waits MACHINE REASON STEP...: submit a change with these steps. Succeed if it stays pending, the
# machine logs that it is not ready for REASON, and the change can be dropped.
waits()
{
	member=$1 reason=$2
	shift 2
	signed risky "$@" || return 1
	submit_pending risky && logs "$member" "not ready for epoch 2: $reason" && change drop &&
		[ "$(epoch_of cluster.conf)" = 1 ]
}

check "pbftctl change refuses a ClockSkew in the wrong unit" says 'is the unit right' \
	signed no set ClockSkew=1us
check "a change to timeouts too short for a view change stays pending" \
	waits 0 Timeout set Timeout=90ms set TimeoutMax=90ms

change "$(new_machine 4)" || bail "no standby"
boot 4
check "a machine with another service does not become a voter" \
	waits 4 'the voters run the service redis, and this daemon runs kv' replace 2 4
halt TERM 4
rm -r db.4
CLOCK_AHEAD=3600 LD_PRELOAD=$wrong_clock boot 4 --service redis
check "a machine with a wrong clock does not become a voter" \
	waits 4 "this machine's clock differs" replace 2 4
halt TERM 4
halt TERM 2
check "voters do not begin an epoch whose quorum they cannot reach" \
	waits 0 'no quorum answers by TCP' replace 3 4
boot 2 --service redis

ctl genkey new.key
signed next admin 1 "$(ctl pubkey new.key)"
check "a PublicKey in place of a SignKey is refused" says 'must also sign with the new key' submit next
check "the holder of a key given as a PublicKey cannot sign as an administrator" \
	says 'belongs to no administrator' ctl sign next -c cluster.conf -k new.key
signed next admin 4 "$(ctl pubkey --sign new.key)"
check "sign reports that the new administrator must also sign" grep -q 'admin 4 must also sign' out
cp new.key admin-4.key
sign next 4 && sign next 2
check "a new administrator who has signed is accepted" submit next
signed next dismiss 1 dismiss 3
check "a change that dismisses all of its signers is refused" \
	says 'an administrator who remains must also sign' submit next
ctl genkey keys/client-110.key
signed next client 110 "$(ctl pubkey keys/client-110.key)" revoke 100 revoke 101 revoke 102 revoke 103
check "a change that revokes all existing clients is refused" \
	says 'revokes all present clients' submit next
signed next revoke 100 revoke 101 revoke 103 rotate 102 "$(ctl pubkey keys/client-110.key)"
check "a change that leaves only a client with an unproven new key is refused" \
	says 'as a client that remains' submit next

check "a change to workable timeouts takes effect" \
	change set Timeout=400ms set TimeoutMax=30s set ClockSkew=30s
check "the change of timeouts begins a new epoch" [ "$(epoch_of cluster.conf)" = 2 ]
done_testing
