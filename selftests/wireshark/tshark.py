# SPDX-License-Identifier: GPL-2.0
"""Runs tshark with the tree's dissector and colours, and without the user's settings."""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2] / "userspace/wireshark"


def run(capture: str, *options: str) -> str:
    with tempfile.TemporaryDirectory() as home:
        os.makedirs(home + "/wireshark")
        shutil.copy(SOURCE / "colorfilters", home + "/wireshark")
        done = subprocess.run(
            ["tshark", "-n", "-X", f"lua_script:{SOURCE}/pbft.lua", "-r", capture, *options],
            env={"PATH": os.environ["PATH"], "HOME": home, "XDG_CONFIG_HOME": home},
            capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "Lua" not in done.stderr, done.stderr
    return done.stdout


def table(capture: str, fields: str, *options: str) -> list[list[str]]:
    """Return these fields of each frame. Fail if the dissector raises an error."""
    wanted = [f"-e{field}" for field in ["_ws.lua.error", *fields.split()]]
    rows = [line.split("\t") for line in run(capture, "-Tfields", *wanted, *options).splitlines()]
    broken = [number for number, row in enumerate(rows, 1) if row[0]]
    assert not broken, f"Lua errors in rows {broken[:10]}"
    return [row[1:] for row in rows]
