# SPDX-License-Identifier: GPL-2.0
"""replay.py ADDRESS PORT RECORDED COMMAND...: record the READs that a command sends to a replica.

When the command has ended, run the shell command RECORDED, and send each READ once more.
"""
import socket
import subprocess
import sys
import time

ETH_P_IP = 0x800
UDP, READ = 17, 24
address, port = sys.argv[1], int(sys.argv[2])


def record(command: list[str]) -> list[bytes]:
    """Return the READs for the replica that the loopback interface carries during the command."""
    reads = []
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_IP)) as tap:
        tap.bind(("lo", ETH_P_IP))
        tap.settimeout(0.1)
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
            while client.poll() is None:
                try:
                    packet = tap.recv(2000)
                except TimeoutError:
                    continue
                if (packet[9] == UDP and packet[16:20] == socket.inet_aton(address)
                        and packet[22:24] == port.to_bytes(2, "big")
                        and packet[28:32] == b"PBFT" and packet[33] == READ):
                    reads.append(packet[28:])
    return reads


def is_queued() -> bool:
    """Has the replica's socket datagrams that it has not read?"""
    name = f"{int.from_bytes(socket.inet_aton(address), sys.byteorder):08X}:{port:04X}"
    with open("/proc/net/udp", encoding="ascii") as table:
        return any(row[1] == name and int(row[4][9:], 16) for row in map(str.split, table))


recorded = record(sys.argv[4:])
subprocess.run(sys.argv[3], shell=True, check=True)
with socket.socket(type=socket.SOCK_DGRAM) as out:
    for number, datagram in enumerate(recorded):
        out.sendto(datagram, (address, port))
        while number % 20 == 0 and is_queued():
            time.sleep(0.001)
while is_queued():
    time.sleep(0.001)
