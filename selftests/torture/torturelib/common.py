# SPDX-License-Identifier: GPL-2.0
"""Paths, the files that a VM needs, and the exception that fails a seed."""
import os
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
BUILD = TOP / os.environ.get("B", "build")
# The programs under test. The test's own helpers always come from the build directory.
PROGRAMS = Path(os.environ.get("PBFT_BIN", BUILD / "bin")).resolve()
HELPERS = BUILD / "bin"
LIBRARY = BUILD / "lib/libpbft.so.0"
RESULTS = BUILD / "torture"
VERSIONS = TOP / "userspace/lib/ops/cluster_versions.h"

PORT = 7000
CLIENT_HOST = 1         # hosts are numbered by the last byte of their address 127.0.0.x
FIRST_MACHINE_HOST = 10


class Failure(Exception):
    """The cluster has violated one of its guarantees."""


def previous_release() -> str:
    """Return the commit of the previous release."""
    lines = (TOP / "selftests/released/releases").read_text("ascii").splitlines()
    return next(line.split()[1] for line in lines if line[:1].isdigit())


def python_files() -> list[str]:
    """List this interpreter and its loaded modules, to be copied into the VM, which has none."""
    files = [f"{os.path.realpath(sys.executable)}:{os.path.realpath(sys.executable)}"]
    for module in list(sys.modules.values()):
        source, compiled = (getattr(module, name, None) for name in ("__file__", "__cached__"))
        if not source or not os.path.isabs(source) or Path(source).is_relative_to(TOP):
            continue
        if compiled and os.path.exists(compiled):
            files.append(f"{compiled}:{source}c")
        else:
            files.append(f"{source}:{source}")
    return files
