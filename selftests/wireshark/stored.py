# SPDX-License-Identifier: GPL-2.0
"""stored.py CAPTURE STATUS GENERATED hidden|visible: search the demo's capture for plaintext.

STATUS is the dpkg status file whose records the demo has loaded, and GENERATED is the number of
values that it has made up. With `hidden`, the capture must contain none of these keys and values.
With `visible`, it must contain nearly all; the search misses the few that span two fragments.
"""
import re
import sys
from pathlib import Path

SHORTEST = 8    # skip shorter keys, which ciphertext could contain by chance


def count(capture: bytes, needles: set[bytes]) -> int:
    """Count the needles that occur in the capture. Those with the same last four bytes share a
    scan.
    """
    found = set()
    for ending in {needle[-4:] for needle in needles}:
        lengths = {len(needle) for needle in needles if needle.endswith(ending)}
        for match in re.finditer(re.escape(ending), capture):
            found |= {capture[match.end() - length:match.end()] for length in lengths} & needles
    return len(found)


def main(capture_path: str, status_path: str, generated_count: str, expected: str) -> int:
    capture = Path(capture_path).read_bytes()
    status = Path(status_path).read_bytes()
    records = re.findall(rb"^Package: (\S+)\n(?:.+\n)*?Architecture: (\S+)$", status, re.M)
    keys = {key for key in map(b":".join, records) if len(key) >= SHORTEST}
    values = set(re.findall(rb"^Package: \S+\n\w{4}", status, re.M))
    generated = {b"value of %d ...." % number for number in range(1, int(generated_count) + 1)}
    assert keys and len(capture) > sum(map(len, keys)), "there is nothing to search"
    good = True
    for what, needles in ("keys", keys), ("records", values), ("generated values", generated):
        found = count(capture, needles)
        print(f"# {len(capture)} bytes of traffic contain {found} of {len(needles)} {what}")
        good &= found == 0 if expected == "hidden" else found > 0.9 * len(needles)
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
