# SPDX-License-Identifier: GPL-2.0
"""The loopback network of a seed: packet loss, and a capture of all CHECKPOINT messages."""
import ctypes
import socket
import struct
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

from .common import CLIENT_HOST
from .decrypt import Keys
from .injector import ALWAYS
from .machine import Machine

ETH_P_IP = 0x0800
SO_ATTACH_FILTER = 26
PAYLOAD = 28            # offset of the UDP payload in an IPv4 packet
PBFT_CHECKPOINT = 6
CAPTURED = 256          # bytes captured of each packet: enough for an encrypted CHECKPOINT
# Extracts epoch, seq, digest and app from struct pbft_checkpoint (kmod/core/base/wire.h).
CHECKPOINT = struct.Struct("<24xI12xQ32s32s")


class Checkpoint(NamedTuple):
    host: int
    epoch: int
    seq: int
    digest: str         # covers the state, the hash chain and the agreed time
    state: str


class Network:
    def __init__(self, machines: list[Machine]) -> None:
        self._machines = machines
        self._loss: dict[tuple[int, int], float] = {}
        self._netem = False
        self._keys = Keys(machines)
        # Disable segmentation offload, so that the capture sees each datagram as its own packet.
        subprocess.run("ip link set lo gso_max_segs 1 up".split(), check=True)
        self._capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK,
                                      socket.htons(ETH_P_IP))
        self._capture.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        self._attach_filter()

    def _attach_filter(self) -> None:
        load_byte, jump_if_equal, accept = 0x30, 0x15, 0x06
        program = [(load_byte, 0, 0, 9), (jump_if_equal, 0, 3, socket.IPPROTO_UDP),
                   (load_byte, 0, 0, PAYLOAD + 5), (jump_if_equal, 0, 1, PBFT_CHECKPOINT),
                   (accept, 0, 0, CAPTURED), (accept, 0, 0, 0)]
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *i) for i in program))
        self._capture.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER,
                                 struct.pack("HP", len(program), ctypes.addressof(code)))

    def checkpoints(self) -> Iterator[Checkpoint]:
        """Yield the CHECKPOINT messages that replicas have sent since the last call."""
        self._keys.collect()
        while True:
            try:
                packet = self._capture.recv(CAPTURED)
            except BlockingIOError:
                return
            if packet[15] == CLIENT_HOST:       # the faulty client sends messages of any type
                continue
            message = self._keys.plaintext(packet[PAYLOAD:], packet[15], packet[19])
            if message:
                epoch, seq, digest, state = CHECKPOINT.unpack_from(message)
                yield Checkpoint(packet[15], epoch, seq, digest.hex(), state.hex())

    def add_loss(self, links: list[tuple[int, int]], share: float) -> None:
        """Drop this fraction of the packets on each link (source host, destination host)."""
        for link in links:
            self._loss[link] = max(share, self._loss.get(link, 0))
        self._apply()

    def is_lossy(self) -> bool:
        """Are packets lost at random, apart from partitions?"""
        return any(share < 1 for share in list(self._loss.values()))

    def end_random_loss(self) -> bool:
        """End all packet loss except for partitions. Return whether there was any."""
        before = len(self._loss)
        self._loss = {link: share for link, share in self._loss.items() if share == 1}
        self._apply()
        return len(self._loss) < before

    def heal(self) -> None:
        self._loss.clear()
        self._apply()

    def _apply(self) -> None:
        hosts = [CLIENT_HOST, *(machine.host for machine in self._machines)]
        for machine in self._machines:
            for host in hosts:
                machine.injector.loss[host] = int(self._loss.get((host, machine.host), 0) * ALWAYS)
        if any(machine.in_kernel for machine in self._machines):
            self._apply_netem()

    def _apply_netem(self) -> None:
        """Drop the packets of kernel replicas with netem, because inject.c cannot reach them."""
        kernel = {machine.host for machine in self._machines if machine.in_kernel}
        links = [(source, to, share) for (source, to), share in self._loss.items()
                 if to in kernel or (source in kernel and to == CLIENT_HOST)]
        commands = ["qdisc del dev lo root"] if self._netem else []
        self._netem = bool(links)
        if links:
            commands.append("qdisc add dev lo root handle 1: htb")
        for i, (source, to, share) in enumerate(links, 1):
            commands += [f"class add dev lo parent 1: classid 1:{i} htb rate 10gbit quantum 65536",
                         f"qdisc add dev lo parent 1:{i} netem loss {share:.0%}",
                         f"filter add dev lo parent 1: protocol ip prio 1 u32 match ip src "
                         f"127.0.0.{source} match ip dst 127.0.0.{to} flowid 1:{i}"]
        subprocess.run(["tc", "-batch", "-"], input="\n".join(commands), text=True, check=True)
