# SPDX-License-Identifier: GPL-2.0
"""capture.py FILE: append every packet of the loopback interface to FILE, until it is killed."""
import socket
import sys

ETH_P_ALL = 3

with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as tap:
    tap.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8 << 20)
    tap.bind(("lo", 0))
    with open(sys.argv[1], "ab", buffering=0) as out:
        while True:
            out.write(tap.recv(1 << 17))
