#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Clients that nobody has registered, in a cluster with OpenClients = yes.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libmembers.sh
. "$USER_TEST/selftests/user/libmembers.sh"

open() { "$bin/pbft-kv" -c cluster.conf -t 300 -q --open "$@"; }
alice() { open -k alice.key "$@"; }
flooded() { [ "$(kv 101 list open/ | grep -c '/k$')" -ge "$1" ]; }
boot_all() { for m in 0 1 2 3; do boot $m --genesis "$@"; done; }
count_to() { for n in $(seq "$1" "$2"); do alice cas count $((n - 1)) "$n" || return; done; }
anew() { stop_all && rm -rf db.? journal.? conf.?; }
quiet() { "$@" >/dev/null; }

# begin_flood CLIENTS: start a flood from this many open clients, and set $flood to its pid. Each
# voter accepts only 32 connections at a time.
begin_flood()
{
	cp cluster.conf flood.conf
	nice "$bin/open-flood" flood.conf "$1" 900 >/dev/null &
	flood=$!
	pids="$pids $flood"
}

# is_niced PID: succeed if a thread of the process has a lower priority than this test, or if the
# test already has the lowest
is_niced()
{
	cat "/proc/$1"/task/*/stat |
		awk -v own="$(nice)" '$19 > own || own == 19 { yes = 1 } END { exit !yes }'
}

seconds=300
: >out
ctl genkey alice.key
key=$(ctl pubkey --sign alice.key)
new_cluster Window=16 CheckpointInterval=8 OpenClients=yes
grep -v OpenClients cluster.conf >closed.conf
check "--open needs OpenClients = yes in the cluster file" \
	says 'lacks OpenClients = yes' open -c closed.conf get a
check "an open client reports that no voter answers" \
	says '0 of 4 voters answer open clients' open -t 100ms get a
check "--open refuses a client id" says 'not for --open' open -i 100 get a
check "an open client's operation is limited to 4096 bytes" \
	says 'at most 4096 bytes' open put a "$(printf %05000d 1)"
sed 's/^Id = 103$/Id = 2147352577/' cluster.conf >wrong.conf
check "a client id in the range of the relays is refused" \
	says 'are reserved for voters' open -c wrong.conf get a

for m in 0 1 2 3; do cp closed.conf conf.$m; done
boot_all
check "a registered client stores a value" kv 100 put count secret
all_ready
for m in 0 1 2 3; do
	halt TERM $m
	cp cluster.conf conf.$m
	boot $m
	all_ready
	[ $m != 2 ] || check "an open client is served once a quorum of replicas has OpenClients" \
		open put early 1
done
check "an open client with a fresh key does not see a registered client's data" \
	says 'no such key' open get count
check "an open client with a key file stores a value" alice put count 0
check "a registered client finds an open client's value under its public key" \
	[ "$(kv 100 get "open/$key/count")" = 0 ]
for n in 1 2 3 4 5; do printf 'r%s\t%03000d\n' $n $n; done >records
check "an open client loads records" quiet alice load records
check "an open client dumps its records, page by page" [ "$(alice dump r)" = "$(cat records)" ]
ctl showconf ./db.0 >shown
check "showconf prints OpenClients = yes" grep -qx 'OpenClients = yes' shown
check "showconf does not list the relays as clients" [ "$(grep -c '^\[Client' shown)" = 4 ]
check "syncconf cannot change OpenClients" \
	says 'OpenClients cannot change' ctl syncconf ./db.0 closed.conf
head -n -4 shown >fewer.conf
check "syncconf can change the registered clients while OpenClients is on" \
	quiet ctl syncconf ./db.0 fewer.conf

begin_flood 40
check "a registered client lists the writes of a flood of open clients" within 300 flooded 150
check "an open client is served during a flood" count_to 1 2
check "the listener thread has a lower priority than its replica" within 300 is_niced "$(cat pid.1)"
kill "$flood"

halt KILL 0
check "each open operation executes once after the primary is killed" count_to 3 24
boot 0
all_ready
check "the restarted primary catches up and votes" ctl wait ./db.0 --voting --synced --timeout 300
halt KILL 1
check "the restarted primary is part of the quorum that serves an open client" count_to 25 26

cat >whoami.c <<'END'
#include <pbft/service.h>
static int execute(struct pbft_op *op, struct pbft_bytes request)
{
	struct pbft_bytes key;

	if (pbft_open_key(op, &key) == !!pbft_client(op))
		return -1;
	pbft_reply(op, key.len ? key : pbft_text("registered"));
	return 0;
}
const struct pbft_service pbft_service = { sizeof(pbft_service), "whoami", execute };
END
cat >whoami.py <<'END'
#!/usr/bin/python3
from pbft import service
service.run("whoami", lambda state, request, about: state.open_key() or "registered")
END
chmod +x whoami.py
cp -r "$USER_TEST/userspace/python/pbft" .
cc -shared -fPIC -I "$USER_TEST/userspace/include" -o whoami.so whoami.c || bail "no service"
anew
# With ReadOnly a client needs three equal results, so all three replicas below must agree.
for m in 0 1; do boot $m --genesis --tentative --service ./whoami.so --record record.$m; done
boot 2 --genesis --tentative --service exec:./whoami.py
check "services in C and Python see an open client's public key" \
	[ "$(alice -0 call x | base64)" = "$key" ]
check "services see no open key for a registered client" [ "$(kv 100 call x)" = registered ]
anew
check "pbft-service-check replays the recorded operations of an open client" \
	quiet "$bin/pbft-service-check" ./whoami.so record.0

# In 6 seconds the slow service could execute 300 operations. Open clients get an eighth of that,
# 38, and each of the four voters may have relayed 16 more.
boot_all --service "$bin/open-slow.so"
check "a slow service answers an open client" quiet alice call x
check "a flood of open clients gets only a share of the service's time" \
	[ "$("$bin/open-flood" cluster.conf 24 6)" -le 120 ]
check "an open client is served after the flood" quiet alice call x
anew

cp closed.conf cluster.conf
found
boot_all --service redis
check "administrators turn OpenClients on" change set OpenClients=yes
check "the service redis serves an open client" alice put count 0
cp cluster.conf old.conf
begin_flood 8
within 300 flooded 1 || bail "no flood"
check "a new epoch begins during a flood" change rekey
kill "$flood"
check "an open client with an old cluster file follows the epoch change" \
	alice -c old.conf cas count 0 1
check "the open client's value is stored under its public key in the new epoch" \
	[ "$(kv 100 get "open/$key/count")" = 1 ]
check "administrators turn OpenClients off" change set OpenClients=no
check "an open client learns that OpenClients was turned off" \
	says 'lacks OpenClients = yes' alice -c old.conf get count
done_testing
