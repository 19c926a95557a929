#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A client that writes a whole pipeline before it reads gets every reply, in order.
# shellcheck source=selftests/user/lib.sh disable=SC2119
. "${0%/*}/../lib.sh"

skip_without python3

cat >pipeline.py <<'END'
import socket, sys

def exchange(request, shut=False):
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(120)
        s.connect("redis.sock")
        for part in request:
            s.sendall(part)
        if shut:
            s.shutdown(socket.SHUT_WR)
        replies = bytearray()
        try:
            while part := s.recv(1 << 20):
                replies += part
        except ConnectionResetError:    # the rest of the request was not read
            pass
        return replies

values = [b"%01000d" % n for n in range(3000)]
stores = b"".join(b"SET k %s\r\nGET k\r\n" % v for v in values)
echoes = b"".join(b"ECHO %s\r\n" % v for v in values)
stored = b"".join(b"+OK\r\n$1000\r\n%s\r\n" % v for v in values)
echoed = b"".join(b"$1000\r\n%s\r\n" % v for v in values)

def quit():
    return exchange([stores, b"QUIT\r\n"]) == stored + b"+OK\r\n"

def shutdown():
    return exchange([echoes], shut=True) == echoed

def error():
    replies = exchange([echoes, b"*x\r\n", echoes], shut=True)
    return replies.startswith(echoed + b"-ERR Protocol error")

def limit():
    last = exchange([echoes] * 200, shut=True).splitlines()[-1]
    return last.startswith(b"-ERR") and b"more than 512 MiB" in last

def escape():
    reply = exchange([b"x\033[2J\r\n"], shut=True)
    return b"x\\x1b[2J" in reply

sys.exit(not globals()[sys.argv[1]]())
END

new_cluster
start_all --service redis
"$bin/pbft-redis" -c cluster.conf -k keys/client-101.key -l ./redis.sock 2>gateway.log &
pids="$pids $!"
within 60 grep -q listening gateway.log || bail "pbft-redis does not listen"
check "a pipeline of 6000 commands gets its 3 MB of replies in order" python3 pipeline.py quit
check "a pipeline that ends with a half-close gets all replies" python3 pipeline.py shutdown
check "a protocol error inside a pipeline is reported after the earlier replies" \
	python3 pipeline.py error
check "a pipeline above the limit of 512 MiB ends with an error" python3 pipeline.py limit
check "an error reply escapes control characters" python3 pipeline.py escape
done_testing
