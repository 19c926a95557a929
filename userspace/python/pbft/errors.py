# SPDX-License-Identifier: GPL-2.0
"""The exceptions of clients. Invalid arguments raise ValueError or TypeError."""
import re


class Error(Exception):
    """The base class of all exceptions in this module."""


class ConfigurationError(Error):
    """The library, the cluster file or the key is missing or invalid. The message says which."""

    def __init__(self, message: str = "") -> None:
        # A private key may have been given in place of a path.
        super().__init__(re.sub(r"[A-Za-z0-9+/]{43}=", "[a key]", message))


class Timeout(Error, TimeoutError):
    """No answer in time. The operation may have executed, or may still execute."""


class Canceled(Error):
    """The client was closed meanwhile. The operation may have executed, or may still execute."""


class Replaced(Error):
    """This client's session has ended. The operation may have executed.

    Either this is a child of fork() and the operation or watch is its parent's, or another program
    has started a newer session with the same client id. The latter happens if this client was cut
    off for half a minute while another machine needed its id.
    """


class UnexpectedAnswer(Error):
    """The result is not from the key-value store: the cluster runs another service."""


class Refused(Error):
    """The service has refused the operation, which has changed nothing."""

    def __init__(self, message: str, result: bytes = b"") -> None:
        super().__init__(message)
        self.result = result            # the raw bytes of the service's refusal


class Denied(Refused):
    """The client's role lacks a permission. The message names both."""


class Compacted(Refused):
    """The requested revision has been compacted.

    After a watch has raised this, read the keys again and watch from the attribute revision on.
    """
    revision = 0


class LeaseNotFound(Refused):
    """The lease does not exist: it has expired, or was revoked."""


class LockLost(Error):
    """The lock ended while its holder was working, so another one may have held it meanwhile."""


class InvalidProof(Error):
    """The receipt is damaged, forged, or of another cluster."""
