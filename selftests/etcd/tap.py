# SPDX-License-Identifier: GPL-2.0
"""tap.py DIRECTORY NAME: connect the interface tap0 to the VMs' switch, in place of the VM NAME."""
import contextlib
import fcntl
import os
import select
import socket
import struct
import sys

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454ca, 0x2, 0x1000

os.chdir(sys.argv[1])
tap = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"tap0", IFF_TAP | IFF_NO_PI))
switch = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
with contextlib.suppress(FileNotFoundError):
    os.unlink(sys.argv[2] + ".net")
switch.bind(sys.argv[2] + ".net")
while True:
    for ready in select.select([tap, switch.fileno()], [], [])[0]:
        # Ignore errors: as on any Ethernet, a frame is lost while the other side is down.
        with contextlib.suppress(OSError):
            if ready == tap:
                switch.sendto(os.read(tap, 65536), sys.argv[2] + ".sw")
            else:
                os.write(tap, switch.recv(65536))
