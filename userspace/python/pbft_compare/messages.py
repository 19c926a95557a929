# SPDX-License-Identifier: GPL-2.0
"""Errors and progress, on standard error."""
import contextlib
import os


class Failure(Exception):
    """The comparison cannot go on. Each argument is one reason."""


def printable(text: str) -> str:
    """Return one line without control characters, which a terminal obeys and XML forbids."""
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text.replace("\n", " "))


def _write(text: str) -> None:
    # The machines are cleaned up even if the terminal is gone.
    with contextlib.suppress(OSError):
        os.write(2, (("\r\033[K" if _can_erase() else "") + text).encode())


def _can_erase() -> bool:
    return os.isatty(2) and os.environ.get("TERM", "dumb") != "dumb"


def say(text: str) -> None:
    _write(f"pbft-compare: {printable(text)}\n")


def progress(text: str) -> None:
    """Print a line that the next one replaces on a terminal."""
    if _can_erase():
        _write(printable(text)[:(os.get_terminal_size(2).columns or 80) - 1])
    else:
        say(text)
