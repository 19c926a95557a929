#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A voter's relay that floods a slow service gets no more than the open clients' share of time.
# shellcheck source=selftests/user/libmembers.sh disable=SC2317 # functions are called by name
. "${0%/*}/libmembers.sh"

quiet() { "$@" >/dev/null; }
open() { quiet "$bin/pbft-kv" -c cluster.conf -t 300 -q --open call x; }
boot_slow() { for m; do boot "$m" --genesis --service "$bin/open-slow.so"; done; }

# The database contains only what was executed up to the last checkpoint.
bounded() { "$bin/open-request-table" db.0 --quotas | grep -q '^refills [1-9]'; }
unbounded() { "$bin/open-request-table" db.0 --quotas | grep -qx 'refills 0'; }

# flood REQUESTS: flood as voter 3, and set $executed and the elapsed time $ms
flood()
{
	"$bin/open-byzantine" cluster.conf keys/replica-3.key 3 "$1" >lied || bail "the Byzantine relay fails"
	read -r executed ms <lied
}

# An operation takes at least 20 ms, so an eighth of the time allows one in 160 ms. Add one
# second of saved-up budget, and two quotas.
within_share()
{
	flood 400
	echo "# $executed of 400 requests executed in $ms ms"
	[ "$executed" -le $(((ms + 1000) / 160 + 2 * 16)) ]
}

executes() { flood 1 && [ "$executed" = 1 ]; }

# The Byzantine relay votes for a refill after every 16 requests, so it never does here. It may
# have voted for the first refill.
refilled_twice()
{
	flood 15
	sum=$((${sum-0} + executed))
	[ "$sum" -gt 16 ]
}

seconds=300
new_cluster Window=16 CheckpointInterval=8 OpenClients=yes
boot_slow 0 1 2
for _ in $(seq 16); do quiet kv 100 call x; done
within 300 at_least 0 last_exec 16 || bail "replica 0 does not follow"
check "relays are silent while other daemons may lack OpenClients" unbounded
check "three voters serve an open client" open
check "the requests of the fourth one's relay are valid" executes
check "without rest it gets no more than the share" within_share
check "the others refill without its vote" within 300 refilled_twice

"$bin/open-byzantine" cluster.conf keys/replica-3.key 3 1000000000 >/dev/null &
pids="$pids $!"
check "a registered client is served beside it" quiet kv 100 call x
check "and so is an open client" open
stop_all
rm -rf db.? journal.? conf.?

# Test serials that differ from the ids, and an epoch in which the Byzantine voter has a new
# key.
found
sed -i 's/^Serial = \([1-4]\)$/Serial = 1\1/; /^Serials = /d' cluster.conf
grep -q '^Serial = 14$' cluster.conf || bail "the file has no Serial"
boot_slow 0 1 2 3
all_ready
check "with administrators the bound begins before anybody asks" within 300 bounded
check "an open client is served" open
check "another epoch begins" change rekey
votes 0 1 2 3 || bail "not all vote"
halt TERM 3
check "the relay's requests are valid there" executes
check "and it gets no more than the share" within_share
check "quotas are refilled in that epoch" within 300 executes
done_testing
