# SPDX-License-Identifier: GPL-2.0
"""nat.py OWN TARGET PORT:TARGET_PORT...: relay datagrams from OWN to TARGET, as a NAT does.

An answer is relayed only if it comes from where the request went. The source of any other is
printed. The file "ready" is created once the ports are bound.
"""
import select
import socket
import sys
from typing import Any

own, target = (address.strip("[]") for address in sys.argv[1:3])


def bound(port: int) -> socket.socket:
    s = socket.socket(socket.AF_INET6 if ":" in own else socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((own, port))
    return s


inside = {bound(int(a)): int(b) for a, b in (pair.split(":") for pair in sys.argv[3:])}
mappings: dict[tuple[socket.socket, Any], socket.socket] = {}
outside: dict[socket.socket, tuple[socket.socket, Any]] = {}
open("ready", "w").close()
while True:
    for s in select.select([*inside, *outside], [], [])[0]:
        data, source = s.recvfrom(65536)
        if s in inside:
            if (s, source) not in mappings:
                mappings[s, source] = bound(0)
                outside[mappings[s, source]] = s, source
            mappings[s, source].sendto(data, (target, inside[s]))
        elif source[0] == target:
            outside[s][0].sendto(data, outside[s][1])
        else:
            print("#", source[0], flush=True)
