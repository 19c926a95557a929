# SPDX-License-Identifier: GPL-2.0
"""The safety properties. Each checker raises Failure when its property is violated."""
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Optional

from .common import HELPERS, Failure


class History:
    """Records puts and gets with their times, and checks that this history is linearizable."""

    def __init__(self) -> None:
        self._lines: list[str] = []

    def put(self, key: str, value: str, invoked: int, answered: bool) -> None:
        returned, result = (time.monotonic_ns(), "ok") if answered else ("-", "unknown")
        self._lines.append(f"0 {invoked} {returned} put {key} {value} {result}\n")

    def get(self, key: str, value: Optional[bytes], invoked: int) -> None:
        result = "nil" if value is None else value.decode(errors="replace")
        self._lines.append(f"0 {invoked} {time.monotonic_ns()} get {key} - {result}\n")

    def save(self, path: Path) -> None:
        path.write_text("".join(self._lines))

    def check(self, path: Path) -> None:
        self.save(path)
        done = subprocess.run([HELPERS / "check-history", path], capture_output=True, text=True,
                              errors="replace", check=False)
        if done.returncode:
            raise Failure("the history is " + (done.stdout + done.stderr).strip())


class Ledger:
    """Checks that no acknowledged put or delete is lost, and that no refused put is stored."""

    def __init__(self) -> None:
        self._allowed: dict[str, tuple[Optional[bytes], ...]] = {}

    def expect(self, key: str, *values: Optional[bytes]) -> None:
        """Record that the key must have one of these values. None means that it is absent."""
        self._allowed[key] = values

    def may_be_deleted(self, key: str) -> None:
        self._allowed[key] += (None,)

    def stored(self) -> list[str]:
        return [key for key, values in self._allowed.items() if None not in values]

    def check(self, read: Callable[[str], Optional[bytes]]) -> None:
        for key, allowed in self._allowed.items():
            value = read(key)
            if value in allowed:
                continue
            if value is None:
                raise Failure(f"{key} was acknowledged, and is lost")
            if allowed == (None,):
                raise Failure(f"{key} was refused or deleted, and is stored")
            raise Failure(f"{key} has a value that no client has written")


def check_executed_once(versions: dict[bytes, int], acknowledged: set[bytes]) -> None:
    """Check keys that one put each has written, given the versions that mvcc stores for them."""
    for key, version in versions.items():
        if version > 1:
            raise Failure(f"the put of {key.decode()} has executed {version} times")
    for key in acknowledged.difference(versions):
        raise Failure(f"{key.decode()} was acknowledged, and is lost")


class Digests:
    """Checks that all correct replicas send the same digest for each checkpoint.

    A replica that diverges fails this check even if a state transfer repairs it later, because it
    has sent its wrong digest by then.
    """

    def __init__(self) -> None:
        self._first: dict[tuple[int, int], tuple[str, str]] = {}
        self._senders: dict[tuple[int, str], set[str]] = {}
        self.latest = 0

    def add(self, machine: str, epoch: int, seq: int, digest: str, state: str) -> None:
        other, expected = self._first.setdefault((epoch, seq), (machine, digest))
        if digest != expected:
            raise Failure(f"correct replicas diverge at checkpoint {seq} of epoch {epoch}: {other} "
                          f"has digest {expected[:12]}, {machine} has {digest[:12]}")
        self._senders.setdefault((seq, state), set()).add(machine)
        self.latest = max(self.latest, seq)

    def contradicts(self, seq: int, state: str) -> bool:
        """Return whether correct replicas sent digests for checkpoint seq, but never this one."""
        return (seq, state) not in self._senders and any(at == seq for at, _ in self._senders)

    def confirms(self, machine: str, seq: int, state: str) -> bool:
        """Has a correct replica other than this one sent the same digest of the state?"""
        return bool(self._senders.get((seq, state), set()) - {machine})


def check_agreed_time(agreed_ns: int, skew: int) -> None:
    """Check that no wrong clock has moved the batches' agreed time more than ClockSkew ahead."""
    ahead = (agreed_ns - time.time_ns()) // 10**9
    if ahead > skew:
        raise Failure(f"the agreed time is {ahead} s ahead, and ClockSkew is {skew} s")
