# SPDX-License-Identifier: GPL-2.0
"""each_byte.py receipt|file PROOF: change each byte in turn, and expect first.conf to refuse it.

A change of blanks at the end of a text may pass, if the result is the same.
"""
import subprocess
import sys
from pathlib import Path

import pbft

kind, proof = sys.argv[1], Path(sys.argv[2])


def meaning() -> object:
    if kind == "receipt":
        try:
            return pbft.verify_receipt(proof.read_bytes(), "first.conf")
        except pbft.InvalidProof:
            return None
    done = subprocess.run(["pbftctl", "verify", proof, "-c", "first.conf"], capture_output=True)
    assert done.returncode in (0, 1), done
    return None if done.returncode else done.stdout


original, tried = meaning(), 0
assert original
for path in sorted(proof.glob("[!.]*/*")) + [proof / "rosters"] if proof.is_dir() else [proof]:
    data = path.read_bytes()
    for at, byte in enumerate(data):
        for other in (byte ^ 1, byte ^ 32, 0, 10) if kind == "receipt" else (byte ^ 1 << at % 7,):
            path.write_bytes(data[:at] + bytes([other]) + data[at + 1:])
            if other != byte and (result := meaning()):
                assert result == original and at == len(data) - 1, (path, at, other)
            tried += 1
    path.write_bytes(data)
print(f"# {tried} changes")
