# SPDX-License-Identifier: GPL-2.0
"""each_line.py FILE: change and remove each line of a founding file, and watch pbftctl check.

The coordinator can recompute the fingerprint, so each edit is also tried without that line. The
file must then be refused, or have another fingerprint and another description, or mean the same.
"""
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path


def check(lines: list[str]) -> tuple[str | None, str] | None:
    Path("edited.conf").write_text("\n".join(lines) + "\n")
    done = subprocess.run(["pbftctl", "check", "edited.conf"], capture_output=True, text=True)
    assert done.returncode in (0, 1), done
    found = re.search(r"(?m)^fingerprint +(\w+)$", done.stdout)
    proved = found[1] if found and "only claims" not in done.stdout else None
    return None if done.returncode else (proved, re.sub(r"[0-9a-f]{64}", "", done.stdout))


def edits(line: str) -> Iterator[str]:
    name, _, value = line.partition(" = ")
    others = {"yes": "no", "no": "yes", "byzantine": "crash", "mvcc": "redis"}
    if value in others:
        yield f"{name} = {others[value]}"
    if value.endswith("="):
        yield f"{name} = {'B' if value[0] == 'A' else 'A'}{value[1:]}"
    elif value:
        yield f"{name} = " + re.sub(r"\d+", lambda n: str(int(n[0]) + 1), value, count=1)
        yield f"{name} = " + re.sub(r"\d+", lambda n: str(int(n[0]) * 2), value, count=1)
        yield f"{name} = " + value.replace("read", "write").replace("acme", "birch")


stated = Path(sys.argv[1]).read_text().splitlines()
bare = [line for line in stated if "Fingerprint" not in line]
original, shown = check(stated), 0
assert original and original == check(bare)
for at, line in enumerate(bare):
    for edit in {"", *edits(line)} - {line}:
        lines = bare[:at] + [edit] + bare[at + 1:]
        result = check(lines)
        if result is None:
            continue
        if result == original:
            # Only a line that states a default, or that is no setting, may go unnoticed.
            assert not edit and (not line.startswith("#:")), (line, edit)
            continue
        assert result[0] != original[0], f"the fingerprint does not cover: {line} -> {edit}"
        assert result[1] != original[1], f"check does not show: {line} -> {edit}"
        shown += 1
        mark = lines.index("[Cluster]") + 1
        claimed = check(lines[:mark] + [f"#: Fingerprint = {original[0]}"] + lines[mark:])
        assert claimed is None or claimed[0] != original[0], (line, edit)
assert shown > 50, shown
print(f"# {shown} changes are shown")
