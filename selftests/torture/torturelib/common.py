# SPDX-License-Identifier: GPL-2.0
"""Paths, and the exception that fails a seed."""
import os
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
BUILD = TOP / os.environ.get("B", "build")
# The programs under test. The test's own helpers always come from the build directory.
PROGRAMS = Path(os.environ.get("PBFT_BIN", BUILD / "bin")).resolve()
HELPERS = BUILD / "bin"
LIBRARY = BUILD / "lib/libpbft.so.0"
RESULTS = BUILD / "torture"
# Seeds with the feature "upgrade" begin with this release, if torture.py could build it.
LAST_RELEASE = "a8125e34"
LAST_PROGRAMS = BUILD / f"release-{LAST_RELEASE}/build/bin"

PORT = 7000
CLIENT_HOST = 1         # hosts are numbered by the last byte of their address 127.0.0.x
FIRST_MACHINE_HOST = 10


class Failure(Exception):
    """The cluster has violated one of its guarantees."""
