#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A Byzantine voter floods a slow service with requests that it relays for open (unregistered)
# clients. It must get no more than the share of the service's time that open clients are allowed.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

quiet() { "$@" >/dev/null; }
open() { quiet "$bin/pbft-kv" -c cluster.conf -t 300 -q --open call x; }
boot_slow() { for m; do boot "$m" --genesis --service "$bin/open-slow.so"; done; }

# These two tell whether the quotas for relayed requests are enforced yet, which begins with their
# first refill. They read the database, which lags behind by up to a checkpoint interval.
bounded() { "$bin/open-request-table" db.0 --quotas | grep -q '^refills [1-9]'; }
unbounded() { "$bin/open-request-table" db.0 --quotas | grep -qx 'refills 0'; }

# flood REQUESTS: relay this many requests as voter 3. Set $executed to the number that executed,
# and $ms to the elapsed time.
flood()
{
	"$bin/open-byzantine" cluster.conf keys/replica-3.key 3 "$1" >lied || bail "the Byzantine relay fails"
	read -r executed ms <lied
}

# Succeed if a flood stays within the open clients' share, an eighth of the time. An operation takes
# at least 20 ms, so that allows one in 160 ms. Add one second of saved-up budget, and two quotas of
# 16 requests.
within_share()
{
	flood 400
	echo "# $executed of 400 requests executed in $ms ms"
	[ "$executed" -le $(((ms + 1000) / 160 + 2 * 16)) ]
}

executes() { flood 1 && [ "$executed" = 1 ]; }

# Succeed once more than one quota of 16 requests has executed, which shows that the correct voters
# refill quotas by themselves. The first refill does not show that, because the Byzantine voter may
# have voted for it. That voter votes only after every 16 requests, so floods of 15 keep it from
# voting again.
refilled_twice()
{
	flood 15
	sum=$((${sum-0} + executed))
	[ "$sum" -gt 16 ]
}

seconds=300
# open-byzantine asks for its challenges in plain text.
new_cluster Window=16 CheckpointInterval=8 OpenClients=yes Encrypt=no
boot_slow 0 1 2
for _ in $(seq 16); do quiet kv 100 call x; done
within 300 at_least 0 last_exec 16 || bail "replica 0 does not follow"
check "relay quotas are not refilled while other daemons may lack OpenClients" unbounded
check "three voters serve an open client" open
check "a request that the Byzantine voter relays is executed" executes
check "a flood from the Byzantine relay gets no more than the open clients' share" within_share
check "correct voters refill the relay quotas without the Byzantine voter's vote" \
	within 300 refilled_twice

"$bin/open-byzantine" cluster.conf keys/replica-3.key 3 1000000000 >/dev/null &
pids="$pids $!"
check "a registered client is served during the Byzantine relay's flood" quiet kv 100 call x
check "an open client is served during the Byzantine relay's flood" open
stop_all
rm -rf db.? journal.? conf.?

# Test again with administrators, with replicas whose Serial differs from their Id, and in a later
# epoch, in which the Byzantine voter has a new key.
found
sed -i 's/^Serial = \([1-4]\)$/Serial = 1\1/; /^Serials = /d' cluster.conf
grep -q '^Serial = 14$' cluster.conf || bail "the file has no Serial"
boot_slow 0 1 2 3
all_ready
check "with administrators, relay quotas are enforced before the first open request" \
	within 300 bounded
check "an open client is served" open
check "another epoch begins" change rekey
votes 0 1 2 3 || bail "not all vote"
halt TERM 3
check "a request that the Byzantine voter relays is executed in the new epoch" executes
check "the Byzantine relay gets no more than the open clients' share in the new epoch" within_share
check "relay quotas are refilled in the new epoch" within 300 executes
done_testing
