# SPDX-License-Identifier: GPL-2.0
"""Run a hundred concurrent clients. Each must get a reply that begins with the second argument.
If that is "leave", they disconnect without reading any reply.
"""
import socket
import sys

WANT = sys.argv[2] if len(sys.argv) > 2 else "-ERR"


def main() -> int:
    many = [socket.socket(socket.AF_UNIX) for _ in range(100)]
    for s in many:
        s.connect(sys.argv[1])
        if WANT == "leave":
            s.sendall((b"ECHO " + b"x" * 10000 + b"\r\n") * 25)
        s.sendall(b"INCR a\r\n")
    if WANT == "leave":
        return 0
    answers = [s.recv(1000).decode() for s in many]
    for a in sorted({a for a in answers if not a.startswith(WANT)}):
        print(f"# {a.strip()}")
    return 0 if all(a.startswith(WANT) for a in answers) else 1


sys.exit(main())
