#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""snapshot.py [MEGABYTES [VALUE_BYTES]]: benchmark pbftctl snapshot.

The baseline copies the snapshot file and computes its SHA-256. This script generates the snapshot
as Documentation/develop/snapshot-format.rst specifies, and so also checks that page. The snapshot
is one that an early release would have saved, so restoring it converts it.
PBFT_BIN overrides the directory of the tools, build/bin.
"""
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
from struct import pack

BIN = os.path.abspath(os.environ.get("PBFT_BIN", os.path.dirname(__file__) + "/../../build/bin"))
COPY = """
import hashlib, os
with open("made", "rb") as source, open("copy", "wb") as copy:
    digest = hashlib.sha256()
    while chunk := source.read(1 << 20):
        digest.update(chunk)
        copy.write(chunk)
    copy.flush()
    os.fsync(copy.fileno())
"""


def sha(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def root(nodes: list[bytes]) -> bytes:
    """Return the root digest of the Merkle tree with these leaves. A node consists of its digest,
    its size and the size of its index.
    """
    for level, fanout in (2, 32), (1, 32), (0, 2):
        groups = [b"".join(nodes[i:i + fanout]) for i in range(0, len(nodes), fanout)]
        nodes = [sha(b"pbft state node v1", pack("<II", level, i), group)
                 + pack("<QQ", len(group), 0) for i, group in enumerate(groups)]
    return nodes[0][:32]


def make(path: str, count: int, size: int) -> None:
    pages = [hashlib.sha256(b"pbft state page v1" + pack("<I", i)) for i in range(2048)]
    sizes, indexes = [0] * 2048, [0] * 2048
    header = pack("<8sIIQQQQ32s16s32s", b"PBFTSNAP", 1, 1, 1, 64, 0, 0, b"", b"kv",
                  b"sha256-tree-1")
    value = os.urandom(size)
    value_digest = sha(b"pbft state value v1", value)
    with open(path, "wb") as out:
        out.write(header)
        for i in range(count):
            key = b"key-%012d" % i
            page = int.from_bytes(sha(b"pbft state key v1\0", key)[:2], "little") % 1024
            pages[page].update(pack("<II", len(key), size) + key + value_digest)
            sizes[page] += 8 + len(key) + size
            indexes[page] += 8 + len(key) + 32
            out.write(pack("<HHI", 2, len(key), size) + key + value)
        digest = root([page.digest() + pack("<QQ", *lengths)
                       for page, *lengths in zip(pages, sizes, indexes)])
        out.write(bytes(8) + digest + sha(header, digest))
        out.flush()
        os.fsync(out.fileno())


def measure(name: str, *argv: str) -> None:
    began = time.monotonic()
    process = subprocess.Popen(argv, stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit(f"{name} has failed")
    print(f"{name:24}{time.monotonic() - began:7.2f} s, {usage.ru_utime + usage.ru_stime:6.2f} s "
          f"of processor time, {usage.ru_maxrss >> 10:4} MB resident", flush=True)


def main() -> None:
    megabytes, size = map(int, sys.argv[1:] + ["1024", "1000"][len(sys.argv) - 1:])
    pbftctl = f"{BIN}/pbftctl"
    snapshot = [pbftctl, "snapshot"]
    restore = [*snapshot, "restore", "--unconfirmed", "--db", "db"]
    with tempfile.TemporaryDirectory() as where:
        os.chdir(where)
        make("made", (megabytes << 20) // (size + 24), size)
        for number in 1, 2:
            subprocess.run([pbftctl, "genconf", "--keys", f"keys{number}", "-o", f"conf{number}",
                            "--replica",
                            ",".join(f"{i}=127.0.0.1:{7000 + i}" for i in range(4))], check=True)
        measure("copy", sys.executable, "-c", COPY)
        measure("restore and convert", *restore, "made", "-c", "conf1")
        measure("save", *snapshot, "save", "./db", "saved", "--stopped")
        measure("verify", *snapshot, "verify", "saved")
        shutil.rmtree("db")
        measure("restore", *restore, "saved", "-c", "conf2")


if __name__ == "__main__":
    main()
