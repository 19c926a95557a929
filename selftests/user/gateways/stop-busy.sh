#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Both gateways stop on SIGTERM although they are saturated, and pbft-redis answers all that executes.
# shellcheck source=selftests/user/lib.sh disable=SC2119
. "${0%/*}/../lib.sh"

cat >flood.py <<'END'
import os, signal, socket, sys, threading

s = socket.create_connection(("127.0.0.1", int(sys.argv[1])), 120)

def send():
    try:
        while True:
            s.sendall(sys.argv[3].replace("|", "\r\n").encode() * 1000)
    except OSError:
        pass

threading.Thread(target=send, daemon=True).start()
for number, line in enumerate(s.makefile("rb")):
    if number == 2000:
        os.kill(int(sys.argv[2]), signal.SIGTERM)
print(line.decode().strip())
END

# stops_under PROGRAM REQUEST: flood the gateway until it ends. Its last line goes to the file last.
stops_under()
{
	"$bin/$1" -c cluster.conf -k keys/client-101.key -l "$port" 2>"log.$1" &
	gateway=$!
	pids="$pids $gateway"
	within 60 grep -qs listening "log.$1" && timeout 120 python3 flood.py "$port" $gateway "$2" >last &&
		within 60 gone $gateway && wait $gateway
}

skip_without python3
new_cluster
start_all --service redis
stops_under pbft-etcd 'GET /version HTTP/1.1||'
ok $? "pbft-etcd stops"
stops_under pbft-redis 'INCR counter|'
ok $? "pbft-redis stops"
check "pbft-redis has answered each command that has executed" [ "$(cat last)" = ":$(kv 100 get counter)" ]
done_testing
