# SPDX-License-Identifier: GPL-2.0
"""What a client has found out about a replica."""
from dataclasses import dataclass


@dataclass(frozen=True)
class Standing:
    """The counts of one replica's replies, since the client was opened.

    One wrong reply proves that the replica is faulty. `incomparable` is true if it has long
    withheld its replies, or they have differed from the others' in a way that lag could explain.
    """
    replica: int
    machine: str
    compared: int
    wrong: int
    incomparable: bool
