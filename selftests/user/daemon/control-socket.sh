#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftctl must manage a userspace replica in the same way as a kernel instance.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

ctl() { "$bin/pbftctl" "$@" >out 2>err; }
prints() { pattern=$1 && shift && ctl "$@" && grep -q -e "$pattern" out; }

# ends STATUS PATTERN ARGUMENT...: succeed if pbftctl exits with STATUS and its error output matches
ends()
{
	status=$1 pattern=$2
	shift 2
	ctl "$@"
	[ $? = "$status" ] && grep -q -e "$pattern" err
}

start_one() { start "$@" --journal "j$1" --journal-size 16M; }
new_client() { "$bin/pbft-kv" -c new.conf -k new.key -t "$1" put new client 2>/dev/null; }

new_cluster
for i in 0 1 2 3; do start_one $i --genesis; done
replica3=$pid
for i in 0 1 2 3; do check "wait: replica $i starts and executes" ctl wait ./db.$i --seq 1 --timeout 120; done
check "wait exits with status 3 on a timeout" \
	ends 3 timeout wait ./db.0 --seq 999999 --timeout 100ms
check "only its owner may use the control socket" [ "$(stat -c %a db.0/control)" = 600 ]
check "show reports a replica that is named by its database directory" \
	prints '^instance db.2: up view' show ./db.2
check "show accepts the path of the control socket" prints '"mode": "sync"' show db.2/control --json
ctl showconf ./db.1
check "showconf prints the same cluster as the cluster file" \
	[ "$("$bin/pbftctl" check out --json)" = "$("$bin/pbftctl" check cluster.conf --json || echo none)" ]
check "show reports that no replica runs in a directory" \
	ends 1 'no userspace replica runs there' show ./keys
check "show --json reports that no replica runs in a directory" \
	ends 1 '^{"program":"pbftctl show","error":".*runs there"}$' show ./keys --json
check "up is refused for a running replica" ends 1 'up already' up ./db.0

"$bin/pbftctl" monitor ./db.3 >events 2>&1 &
monitor=$!
pids="$pids $monitor"
check "monitor begins with a snapshot" within 60 grep -q '^snapshot db.3' events
check "rotate-key sets a new key generation" ctl rotate-key ./db.3 5
check "a peer adopts the replica's new key generation" \
	within 60 prints 'replica 3: .* generation 5' show ./db.0
check "rotate-key refuses an older key generation" ends 1 'older than 5' rotate-key ./db.3 4
check "recover finds no damage and advances the key generation" \
	prints 'recovery done, .* 0 damaged, .* key generation 6' recover ./db.3 --wait
check "monitor reports the end of the recovery" within 60 grep -q '^recovery-ended' events

# ---- adding a client by syncconf, setconf, reload and SIGHUP ----------------------------

cp cluster.conf old.conf
"$bin/pbftctl" genkey new.key
printf '[Client]\nId = 200\nPublicKey = %s\n' "$("$bin/pbftctl" pubkey new.key)" | cat old.conf - >new.conf
check "syncconf --dry-run names the change" prints '^+ client 200$' syncconf ./db.0 new.conf --dry-run
check "syncconf adds a client" prints '^+ client 200$' syncconf ./db.0 new.conf
check "setconf accepts a file with a new client" \
	ctl setconf ./db.1 new.conf --key keys/replica-1.key
cp new.conf cluster.conf
check "reload adds a client" prints '^+ client 200$' reload ./db.2
kill -HUP "$replica3"
for i in 0 1 2 3; do check "replica $i has the new client" \
	within 60 prints 'client 200:' show ./db.$i; done
check "the new client is served" new_client 120
check "an existing client is still served" [ "$(kv 100 get new)" = client ]

sed 's/^Window.*/Window = 32/' new.conf >cluster.conf
check "syncconf refuses to change the window of a running replica" \
	ends 1 'the window cannot change while up' syncconf ./db.0 cluster.conf
mv err real
ctl syncconf ./db.0 cluster.conf --dry-run
check "syncconf --dry-run prints the same error as syncconf" cmp err real
cp new.conf cluster.conf
check "setconf refuses the key of another replica" \
	ends 1 'has id 1, which cannot change to 2' \
	setconf ./db.1 new.conf --key keys/replica-2.key
printf '[Client]\nId = 201\nPublicKey = %s\n' "$(head -c 44 keys/replica-2.key)" >>cluster.conf
check "reload refuses a cluster file that contains the private key" \
	ends 1 'client 201 .* private key' reload ./db.2
check "syncconf --dry-run refuses a cluster file that contains the private key" \
	ends 1 'client 201 .* private key' syncconf ./db.2 cluster.conf --dry-run
echo nonsense >cluster.conf
check "reload refuses a malformed cluster file and names the line" \
	ends 1 'cluster.conf.*1' reload ./db.2
kill -HUP "$replica3"
check "after SIGHUP with a malformed file, the log reports that nothing changed" \
	within 60 grep -q 'stays as it was: cluster.conf' log.3
cp old.conf cluster.conf
for i in 0 1 2 3; do check "replica $i removes the client" prints '^- client 200$' reload ./db.$i; done
new_client 500ms
check "the removed client gets no answer" [ $? = 3 ]

# ---- misbehaving connections to the control socket ----------------------------------------

python3 - "$bin/pbftctl" <<'END'
import os, random, socket, struct, subprocess, sys

seed = int(os.environ.get("SEED") or random.randrange(1 << 32))
print("# SEED =", seed)
random.seed(seed)
kept = []
for i in range(200):
    body = random.randbytes(random.randrange(200))
    attribute = struct.pack("HHQHH", 12, 4, 1, 4 + len(body), random.randrange(70)) + body
    s = socket.socket(socket.AF_UNIX)
    s.connect("db.0/control")
    try:
        s.send([body, struct.pack("IHHIII", 20 + len(attribute), 16, 5, 1, 0, 1) + attribute,
                struct.pack("IHHII", 5000, 16, 5, 1, 0),
                struct.pack("IHHIII", 20, 16, 5, 1, 0, 2) * 200][i % 4])
    except ConnectionError:
        pass
    kept.append(s)
sys.exit(subprocess.call([sys.argv[1], "show", "./db.0"], stdout=subprocess.DEVNULL))
END
ok $? "garbage, partial messages and unread replies do not block the control socket"

# ---- shutdown and restart -------------------------------------------------------------------

check "down stops a replica" ctl down ./db.3
check "the journal is complete when down returns" prints '"resumes":true' journal verify j3 --json
check "the daemon exits with 0 after down" wait "$replica3"
check "monitor exits with 0 after down" wait "$monitor"
check "the control socket is removed after down" [ ! -e db.3/control ]
start_one 3
ctl wait ./db.3 --active --timeout 120
check "the key generation survives a restart" prints '"key_id": 6' show ./db.3 --json
kill -9 "$pid"
wait "$pid" 2>/dev/null
long=$dir/$(printf %0120d 0)
mkdir "$long" && mv db.3 "$long"
start_one 3 --db "$long/db.3"
check "a killed daemon's socket is replaced, however long its path" ctl wait "$long/db.3" --seq 1 --timeout 120
ctl down "$long/db.3"
start_one 3 --control old.conf
wait "$pid"
check "--control does not replace an existing regular file" \
	grep -q 'old.conf: cannot create the control socket: File exists' log.3
done_testing
