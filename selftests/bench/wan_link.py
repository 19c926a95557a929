#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""wan_link.py DELAY_MS LOSS_PERCENT [SEED]: a slow and lossy link, for kernels without netem.

Run it in a network namespace of its own. A packet from 10.8.0.1 to 10.8.0.2 comes back after the
delay with its addresses exchanged, which keeps its checksums valid. So a program that listens on
10.8.0.1 is reached over the link as 10.8.0.2.
"""
import collections
import fcntl
import os
import random
import select
import struct
import subprocess
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454ca, 0x0001, 0x1000


def main() -> None:
    delay, loss = float(sys.argv[1]) / 1000, float(sys.argv[2]) / 100
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else time.time_ns() % 1000000
    random.seed(seed)
    tun = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH", b"wan", IFF_TUN | IFF_NO_PI))
    subprocess.run(["ip", "-batch", "-"], check=True, text=True,
                   input="address add 10.8.0.1/24 dev wan\nlink set wan txqueuelen 10000 up\n")
    print(f"seed {seed}", flush=True)
    queue: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        wait = max(queue[0][0] - time.monotonic(), 0) if queue else None
        if select.select([tun], [], [], wait)[0]:
            packet = os.read(tun, 2048)
            if packet[0] >> 4 == 4 and random.random() >= loss:
                queue.append((time.monotonic() + delay,
                              packet[:12] + packet[16:20] + packet[12:16] + packet[20:]))
        while queue and queue[0][0] <= time.monotonic():
            os.write(tun, queue.popleft()[1])


if __name__ == "__main__":
    main()
