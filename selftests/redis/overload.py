# SPDX-License-Identifier: GPL-2.0
"""overload.py SOCKET PID: clients that never read send pbft-redis ten times its limit on memory."""
import resource
import sys

from wire import Redis

LIMIT = 512 << 20
# A buffer doubles when it grows, and the cap also counts the half that is not in use.
CAP = 5 * LIMIT // 2
ECHOES = b"ECHO %01000d\r\n" % 0 * 1000

resource.prlimit(int(sys.argv[2]), resource.RLIMIT_DATA, (CAP, CAP))
beside, flood = Redis(sys.argv[1]), [Redis(sys.argv[1]) for _ in range(40)]
turns = 10 * LIMIT // len(flood) // len(ECHOES) + 1
for turn in range(turns):
    for client in flood:
        client.socket.sendall(ECHOES)
    assert beside("incr", "turns") == turn + 1
assert Redis(sys.argv[1])("get", "turns") == str(turns)
