# SPDX-License-Identifier: GPL-2.0
"""What a client raises. Arguments that make no sense are a ValueError or TypeError."""


class Error(Exception):
    """All others here are this, too."""


class ConfigurationError(Error):
    """The library, the cluster file or the key is missing or no good. The message names it."""


class Timeout(Error, TimeoutError):
    """No answer in time. The operation may have executed, or may still execute."""


class Canceled(Error):
    """The client was closed meanwhile. The operation may have executed, or may still execute."""


class Replaced(Error):
    """Another program runs as the same client, with a later session, which is the one that counts.

    Or another process has used this client since fork().

    The operation may have executed. Each program needs a key of its own.
    """


class UnexpectedAnswer(Error):
    """The result is none of the key-value store's: the cluster runs another service."""


class Refused(Error):
    """The service has refused the operation, which has changed nothing."""

    def __init__(self, message: str, result: bytes = b"") -> None:
        super().__init__(message)
        self.result = result            # what the service said, as it came
