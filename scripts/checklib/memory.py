# SPDX-License-Identifier: GPL-2.0
"""Remembers the results of tests and linters by the contents of their inputs.

Each result is a file in $XDG_CACHE_HOME/kpbft, whose name is a digest of the inputs. The directory
is outside the tree, so that another clone on the same machine finds the results too. It may be
deleted at any time.
"""
import contextlib
import functools
import hashlib
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Iterable, Optional

DIRECTORY = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")) / "kpbft"
KEPT_SECONDS = 30 * 24 * 3600   # a result is deleted when it has not been used for this long


def tree_files() -> list[str]:
    """List the tracked and unignored files. Outside of a git tree, list all but build output."""
    git = subprocess.run(["git", "ls-files", "-zco", "--exclude-standard"], capture_output=True,
                         text=True, check=False) if os.path.exists(".git") else None
    if git and not git.returncode:
        return sorted(filter(os.path.isfile, git.stdout.split("\0")))
    left_out = {".git", "__pycache__", os.environ.get("B", "build")}
    found = []
    for where, directories, names in os.walk("."):
        directories[:] = set(directories) - left_out
        found += [os.path.relpath(os.path.join(where, name)) for name in names]
    return sorted(filter(os.path.isfile, found))


@functools.cache
def _file_digest(path: str, _changed: int) -> bytes:
    return hashlib.sha256(Path(path).read_bytes()).digest() + bytes([os.access(path, os.X_OK)])


def digest(texts: Iterable[str], files: Iterable[str]) -> str:
    """Return a digest of these texts, and of the names and present contents of these files."""
    total = hashlib.sha256(repr(list(texts)).encode())
    for path in sorted(set(files)):
        with contextlib.suppress(FileNotFoundError):
            total.update(os.fsencode(path) + b"\0" + _file_digest(path, os.stat(path).st_ctime_ns))
    return total.hexdigest()


def recall(key: str) -> Optional[str]:
    try:
        os.utime(DIRECTORY / key)
        return (DIRECTORY / key).read_text("utf-8")
    except OSError:
        return None


@functools.cache
def _warn_once(reason: str) -> None:
    print(f"Results cannot be remembered in {DIRECTORY}: {reason}.", file=sys.stderr)


def remember(key: str, text: str) -> None:
    partial = DIRECTORY / f"{key}.{os.getpid()}"
    try:
        DIRECTORY.mkdir(parents=True, exist_ok=True)
        partial.write_text(text, "utf-8")
        partial.rename(DIRECTORY / key)
    except OSError as error:
        _warn_once(error.strerror)


def forget_unused() -> None:
    with contextlib.suppress(OSError):
        for path in DIRECTORY.iterdir():
            if path.stat().st_mtime < time.time() - KEPT_SECONDS:
                path.unlink()
