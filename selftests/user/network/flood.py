# SPDX-License-Identifier: GPL-2.0
"""flood.py SOURCE ADDRESS:PORT: send 5000 full datagrams of noise, and print the ms that took."""
import socket
import sys
import time

host, port = sys.argv[2].split(":")
with socket.socket(type=socket.SOCK_DGRAM) as sender:
    sender.bind((sys.argv[1], 0))
    sender.connect((host, int(port)))
    noise, began = bytes(1400), time.monotonic()
    for _ in range(5000):
        sender.send(noise)
    print(round(1000 * (time.monotonic() - began)))
