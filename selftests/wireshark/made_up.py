# SPDX-License-Identifier: GPL-2.0
"""Test the dissector with generated packets, against wire.h and wire.c. Prints TAP.

The working directory has wire.so, built from kmod/core/base/wire.c.
"""
import ctypes
import re
import sys
from struct import pack
from xml.etree import ElementTree

import tshark
from samples import (BODIES, DIGEST, MAC, REQUEST, TOP, TYPES, WIRE_H, fragments, message, reply,
                     request)

GOOD = [message(name, BODIES[name]) for name in TYPES]
SIZES = {"u8": 1, "__le16": 2, "__le32": 4, "__le64": 8, "struct pbft_digest": 32,
         "struct pbft_copy": 16}


def capture(datagrams: list[bytes], port: int = 7000, snap: int = 65535) -> str:
    with open("made.pcap", "wb") as out:
        out.write(pack("<IHH8xII", 0xa1b2c3d4, 2, 4, snap, 228))    # link type 228 is raw IPv4
        for data in datagrams:
            frame = pack(">BxH4xBB2xIIHHH2x", 0x45, 28 + len(data), 64, 17, 0x7f000001, 0x7f000001,
                         50001, port, 8 + len(data)) + data
            out.write(pack("<8xII", len(frame[:snap]), len(frame)) + frame[:snap])
    return out.name


def members(struct: str) -> list[int]:
    """Return the sizes of the fixed members of this struct in wire.h, without the message header.
    """
    text = WIRE_H.split(f"struct {struct} {{")[1].split("\n}")[0]
    return [SIZES[kind] for kind in re.findall(r"^\t([\w ]+) \w+;", text, re.M)
            if kind != "struct pbft_hdr"]


def layouts() -> None:
    """each message type of wire.h is shown with its name, its struct's fields and its MACs"""
    structs = dict(re.findall(r'"([A-Z-]+)", PBFT_AUTH_\w+, (\w+)',
                              (TOP / "kmod/core/base/wire.c").read_text()))
    shown = ElementTree.fromstring(tshark.run(capture(GOOD), "-Tpdml")).findall(
        "packet/proto[@name='pbft']")
    assert len(shown) == len(TYPES) == len(structs), len(shown)
    for name, proto in zip(TYPES, shown):
        assert proto.attrib["showname"].startswith(f"PBFT {name} from="), name
        sizes = [int(f.attrib["size"]) for f in proto if f.get("name") != "pbft.colour"]
        wanted = members("pbft_hdr") + members(structs[name])
        assert sizes[:len(wanted)] == wanted, (name, sizes, wanted)
        assert sum(sizes) == int(proto.attrib["size"]), name
        assert {f.get("value") for f in proto.findall(".//*[@name='pbft.mac']")} == {MAC.hex()}


def verdicts() -> None:
    """a mutated datagram is marked as malformed if and only if wire.c drops it"""
    wire = ctypes.CDLL("./wire.so")
    bent = list(GOOD)
    for data in GOOD:
        bent += [data[:at] + bytes([value]) + data[at + 1:] for at in range(4, len(data) - 16)
                 for value in sorted({0, data[at] ^ 4, data[at] ^ 0x80} - {data[at]})]
        bent += [data[:end] for end in (4, 47, 48, -16, -1)] + [data + b"x", data + MAC]
    rows = tshark.table(capture(bent), "pbft.malformed", "-opbft.replicas:4")
    assert len(rows) == len(bent) and not any(row[0] for row in rows[:len(GOOD)])
    for data, (marked,) in zip(bent, rows):
        # Give wire.c the datagram's own cluster id and epoch, because the dissector accepts any.
        cluster = data[16:28].ljust(12) + pack("<I", 4)
        dropped = wire.pbft_wire_check(cluster, data, len(data), ctypes.create_string_buffer(64))
        assert bool(marked) == bool(dropped), (dropped, data.hex())
    print(f"# {len(bent)} datagrams, {sum(bool(row[0]) for row in rows)} malformed")


def reassembly() -> None:
    """fragments are reassembled when reordered, duplicated, retransmitted or in one packet"""
    op = bytes(range(256)) * 5
    a, b, c = fragments(message("REQUEST", request(op)))
    rows = tshark.table(capture([c, a, a, b, a + b + c, a]), "pbft.op pbft.reassembled_in", "-2")
    assert rows == [["", "4"]] * 3 + [[op.hex(), ""], [op.hex(), "5,5"], ["", ""]], rows


def values() -> None:
    """flags, statuses, maps, PEER-DATA and coalesced datagrams are decoded on any port"""
    packets = [message("REQUEST", request(b"", 2)) + REQUEST, message("REPLY", reply(5)),
               message("STATUS", BODIES["STATUS"]), message("PEER-DATA", b"\xee\xff")]
    text = tshark.run(capture(packets, 23456), "-Opbft")
    for line in ("Logged: True", "Logged: False", "Status: logged (5)", "committed (3), seq 10",
                 "pre-prepared (1), seq 12", "Data: eeff", "(for replica 3)"):
        assert line in text, line
    assert "Malformed" not in text


def encrypted() -> None:
    """an encrypted datagram's header and trailer are shown, also in a coalesced packet"""
    def sealed(plain: bytes, single: bool) -> bytes:
        text = plain[48:-16] if single else plain[48:]
        return (plain[:4] + b"\x82" + plain[5:28] + pack("<I", 77) + plain[32:48] +
                bytes(len(text)) + b"T" * 16 + b"N" * 12 + pack("<I", 2))

    vote, asked = sealed(message("COMMIT", DIGEST, 5), True), sealed(REQUEST, False)
    rows = tshark.table(capture([vote, asked + asked, vote[:-1]]),
                        "pbft.type pbft.period pbft.iv pbft.receiver pbft.digest pbft.malformed")
    nonce = (b"N" * 12).hex()
    assert rows[:2] == [["5", "77", nonce, "2", "", ""],
                        ["1,1", "77,77", f"{nonce},{nonce}", "2,2", "", ""]], rows
    assert rows[2][-1], rows


def colours() -> None:
    """six consecutive views get different colours, and malformed packets get another"""
    packets = [message("COMMIT", DIGEST, view) for view in range(7)] + [REQUEST, REQUEST[:-1]]
    rows = tshark.table(capture(packets), "frame.coloring_rule.name", "--color")
    assert rows == [[f"PBFT view {v % 6}, {v % 6 + 6}, ..."] for v in range(7)] + [
        ["PBFT without a view"], ["PBFT malformed"]], rows


def no_false_alarm() -> None:
    """a packet truncated by the capture is not malformed, and AFS packets are decoded as AFS"""
    rows = tshark.table(capture([REQUEST, b"\1" * 28], snap=90),
                        "pbft.truncated pbft.malformed rx.type")
    assert [[bool(cell) for cell in row] for row in rows] == [
        [True, False, False], [False, False, True]], rows


def main() -> int:
    tests = layouts, verdicts, reassembly, values, encrypted, colours, no_false_alarm
    status = 0
    for number, test in enumerate(tests, 1):
        try:
            test()
            print(f"ok {number} - {test.__doc__}")
        except AssertionError as error:
            print(f"not ok {number} - {test.__doc__}\n# {error!r}")
            status = 1
    print(f"1..{len(tests)}")
    return status


if __name__ == "__main__":
    sys.exit(main())
