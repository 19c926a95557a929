# SPDX-License-Identifier: GPL-2.0
"""Keeps a child of fork() from ending the session on which its parent's locks depend."""
from __future__ import annotations

import fcntl
import os
import weakref

from .errors import Replaced


class SoleSession:
    """The session of a key that cannot be shared, which each new client takes from the last.

    A process has a POSIX lock on an anonymous file while it needs the session. Its children
    inherit the file without the lock, and the kernel releases the lock when the process ends.
    """

    def __init__(self) -> None:
        self.needed = False
        self._file = os.memfd_create("pbft-session")
        weakref.finalize(self, os.close, self._file).atexit = False

    def need(self, needed: bool) -> None:
        self.needed = needed
        fcntl.lockf(self._file, fcntl.LOCK_SH if needed else fcntl.LOCK_UN)

    def check_free(self) -> None:
        try:
            fcntl.lockf(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Replaced("this key cannot be shared, and the process that has the client's "
                           "session holds a lock or lease with it: use another key, or one with "
                           "an id up to 524287") from None
        self.need(False)
