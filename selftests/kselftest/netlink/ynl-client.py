# SPDX-License-Identifier: GPL-2.0
"""Use replica 3 of ynl.sh through the kernel's ynl, and print TAP.

usage: ynl-client.py SPECIFICATION SCHEMA PBFT-KV...
"""
import itertools
import select
import socket
import struct
import subprocess
import sys
import time
from typing import Any

from lib import NlError, YnlFamily

NAME: dict[str, Any] = {"name": "r"}
# These are strings of bytes, except for entries, whose records differ in length.
OPAQUE = {"private-key", "public-key", "key-tx", "key-rx", "digest", "checkpoint-digest", "data",
          "entries"}
numbers = itertools.count(1)


class Socket(socket.socket):
    """Holds notifications back during a request, because the ynl of Linux 6.12 crashes on them."""

    def __init__(self, fileno: int) -> None:
        super().__init__(fileno=fileno)
        self.held: list[bytes] = []

    def recv(self, size: int, flags: int = 0) -> bytes:
        if flags & socket.MSG_DONTWAIT:     # ynl asks for notifications
            return self.held.pop(0) if self.held else super().recv(size, flags)
        while (data := super().recv(size))[8:12] == bytes(4):   # nlmsg_seq
            self.held.append(data)
        return data


class Family(YnlFamily):    # type: ignore[misc]
    """Skips the attribute pad, which the ynl of Linux 6.12 cannot decode. Only kernels without
    fast unaligned access send it, such as User Mode Linux.
    """

    def _decode(self, attrs: Any, space: str, outer_attrs: Any = None) -> Any:
        pads = {attr.value for _, attr in self.attr_sets[space].items() if attr["type"] == "pad"}
        return super()._decode([x for x in attrs if x.type not in pads], space, outer_attrs)


def check(name: str, got: object, wanted: object) -> None:
    print(f"{'ok' if got == wanted else 'not ok'} {next(numbers)} - {name}")
    if got != wanted:
        print(f"# got:    {got}\n# wanted: {wanted}")


def pbftctl(*arguments: str) -> str:
    return subprocess.check_output(["pbftctl", *arguments], text=True)


def notification(ynl: Any, name: str) -> Any:
    """Wait for the next message of this name."""
    ynl.check_ntf()
    while True:
        while not ynl.async_msg_queue:
            select.select([ynl.sock], [], [])
            ynl.check_ntf()
        message = ynl.async_msg_queue.pop(0)
        if message["name"] == name:
            return message["msg"]


def refusal(ynl: Any, command: str, attributes: dict[str, Any]) -> Any:
    try:
        ynl.do(command, attributes)
    except NlError as error:
        return error.nl_msg.extack
    return {}


def administer(ynl: Any) -> None:
    ynl.ntf_subscribe("events")
    got = ynl.do("get", NAME)
    check("get returns the configuration", (got["self"], got["state"], got["timeout"]),
          (3, "down", 3600 * 10**9))
    check("a dump has the endpoints",
          [node["endpoint"] for part in ynl.dump("get", {}) for node in part.get("replica", [])],
          [{"family": socket.AF_INET, "port": 7000, "address": bytes([10, 9, 0, i]) + bytes(8)}
           for i in range(1, 5)])
    address = bytes(4) + socket.inet_pton(socket.AF_INET6, "fd00::7") + bytes(4)
    ynl.do("set", {"name": "six", "cluster": 6, "self": 0, "replica": [
        {"id": i, **({"key-tx": bytes([i] * 32), "key-rx": bytes([9 + i] * 32)} if i else {}),
         "endpoint": {"family": socket.AF_INET6, "port": 7100 + i, "address": address.hex()}}
        for i in range(4)]})
    check("set creates an instance for IPv6", "[fd00::7]:7102" in pbftctl("show", "six"), True)
    ynl.do("del", {"name": "six"})
    check("a refusal has its text", refusal(ynl, "survey", NAME).get("msg"),
          "the instance is down: bring it up first")
    check("a refusal names its attribute",
          refusal(ynl, "up", {**NAME, "journal-mode": 9}).get("bad-attr"), ".journal-mode")
    ynl.do("up", {**NAME, "genesis": True})
    check("set, del and up cause events", [notification(ynl, "event")["event"] for _ in range(3)],
          ["created", "deleted", "up"])


def serve(ynl: Any, client: list[str]) -> None:
    instance = ynl.do("bind", {**NAME, "head": {"seq": 0}})["id"]
    subprocess.run([*client, "put", "greeting", "hello, ynl"], check=True)
    requests: list[Any] = []
    while not requests:
        batch = notification(ynl, "apply")
        requests = batch.get("request", [])
        position = {"id": instance, "seq": batch["head"]["seq"]}
        ynl.do("executed", {**position, "result": [{"data": "00" * 8} for _ in requests]})
    check("apply has the client's operation", requests[0]["op"].endswith(b"hello, ynl"), True)
    check("executed advances the head", ynl.do("get", NAME)["head"], batch["head"])
    check("pbftctl shows that head",
          batch["head"]["chain"].hex() in pbftctl("show", "r", "--json"), True)
    ynl.do("usage", {**position, "usage": {"state-bytes": 11, "state-limit": 22, "disk-free": 33}})
    check("usage enters the replica's report",
          struct.pack("<3Q", 11, 22, 33) in ynl.do("survey", NAME)["seen"][3]["report"], True)


def survey(ynl: Any) -> None:
    while any(seen["age"] == 2**64 - 1 for seen in ynl.do("survey", NAME)["seen"][:3]):
        time.sleep(0.1)
    got = ynl.do("survey", NAME)
    peers = got["seen"][:3]
    check("survey has each peer's whole report",
          [(seen["authentic"], *struct.unpack_from("<4s4xII", seen["report"])) for seen in peers],
          [(1, b"PBFT", len(seen["report"]), i) for i, seen in enumerate(peers)])
    execution = got["times"][2]
    samples = [execution[f"count-{i}"] for i in range(25)]
    least = sum(500 * count << i for i, count in enumerate(samples) if i)
    check("the histogram of executions has samples, which fit its sum",
          any(samples) and execution["sum"] >= least, True)
    check("the weights are numbers", len(got["weights"]), 64)


def main() -> None:
    # This raises an exception if the specification violates the schema.
    ynl = Family(sys.argv[1], sys.argv[2])
    ynl.sock = Socket(ynl.sock.detach())
    check("each binary attribute has a struct or an element type, or is opaque",
          {name for attributes in ynl.attr_sets.values() for name, attr in attributes.items()
           if attr["type"] == "binary" and not (attr.struct_name or attr.sub_type)},
          OPAQUE)
    administer(ynl)
    serve(ynl, sys.argv[3:])
    survey(ynl)
    print(f"1..{next(numbers) - 1}")


if __name__ == "__main__":
    main()
