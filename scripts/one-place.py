#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Check that each list and mechanism of the product still has only one place. Prints TAP.

scripts/netlink-policy.py compares the settings with the netlink specification, and
selftests/unit/test-tools.sh has the same kind of checks for the tests.
"""
import re
import sys
from collections import Counter

from layers import FUNCTION, TOP, code, read_tree, report

SETTINGS = "kmod/core/base/settings.h"
PROTOTYPE = re.compile(r"^(?!static\b|typedef\b)\w[\w \t*]*?\b(\w+)\([^;{]*\)[^;{]*;", re.M)
# One setting stands for all: only these files define, check or use InlineMax.
INLINE_MAX = (SETTINGS, "kmod/core/core.h", "kmod/core/base/config.c", "kmod/core/base/report.h",
              "kmod/core/protocol/", "kmod/core/state/relay.c", "userspace/libpbft/",
              "userspace/tools/pbftctl/config/fit.c",
              "userspace/tools/pbftctl/inspect/doctor_settings.c")
UNIT_RULES_MAX = 80

Sources = dict[str, str]


def elsewhere(sources: Sources, pattern: str, within: str, *places: str) -> list[str]:
    """Return the files below the directory `within`, but outside of the places, that match."""
    return [f"{name}:1: error: {found[0]}" for name, text in sources.items()
            if name.startswith(within) and not name.startswith(places) and
            (found := re.search(pattern, text))]


def undocumented_settings() -> list[str]:
    keys = re.findall(r'^[A-Z]+\("(\w+)"', (TOP / SETTINGS).read_text("ascii"), re.M)
    page = (TOP / "Documentation/man/pbft-cluster.5").read_text("utf-8")
    sections = "".join(re.findall(r"\.SH \[(?:Cluster|Admin)\](.*?)(?=\.SH)", page, re.S))
    entries = " ".join(re.findall(r"^\.TP\n(.*)", sections, re.M))
    return [f"{SETTINGS}:1: error: pbft-cluster(5) has no entry for {key}" for key in keys
            if not re.search(rf"\b{key}\b", entries)] if keys else [f"{SETTINGS}:1: error: no rows"]


def declared_by_store(sources: Sources) -> list[str]:
    defined = {function for name, text in sources.items() if name.startswith("userspace/apply/")
               for function in FUNCTION.findall(text)}
    return [f"{name}:1: error: {function}()" for name, text in sources.items()
            if name.startswith("userspace/store/")
            for function in PROTOTYPE.findall(text) if function in defined]


def uncalled(sources: Sources) -> list[str]:
    """Return the global functions that are named only where they are declared and defined."""
    texts = [*sources.values(), *map(code, (TOP / "selftests").rglob("*.[ch]"))]
    uses = Counter(word for text in texts for word in re.findall(r"\w+", text))
    for text in texts:
        uses.subtract(PROTOTYPE.findall(text) + FUNCTION.findall(text))
    exported = re.findall(r"\w+", (TOP / "userspace/libpbft/libpbft.map").read_text("ascii"))
    # The table of Redis commands makes the names of their functions by pasting tokens.
    return [f"{name}:1: error: {function}()" for name, text in sources.items()
            for function in FUNCTION.findall(text)
            if uses[function] <= 0 and function not in ("main", *exported) and
            not function.startswith("redis_cmd_")]


def main() -> int:
    sources = {str(path.relative_to(TOP)): text
               for path, text in (read_tree("kmod") | read_tree("userspace")).items()}
    daemon = "userspace/pbftd/"
    rules = (TOP / "selftests/unit/build.mk").read_text("ascii").count("\n")
    return report({
        "only settings.h lists the settings":
            elsewhere(sources, r"(?i)inline_max", "", *INLINE_MAX),
        "the man page has each setting": undocumented_settings(),
        "one file parses options":
            elsewhere(sources, r"\bgetopt\w*\(", "userspace/", "userspace/lib/cli/options.c"),
        "the store declares no function that apply defines": declared_by_store(sources),
        "one file of the daemon opens clients":
            elsewhere(sources, r"\bpbft_client_open\(", daemon, daemon + "config/own_client.c"),
        "one file of the daemon hands datagrams to the backend":
            elsewhere(sources, r"->peer_send\(", daemon, daemon + "loop/backend.c"),
        f"the unit tests need fewer than {UNIT_RULES_MAX} lines of rules":
            [f"selftests/unit/build.mk:{rules}: error: too long"] * (rules >= UNIT_RULES_MAX),
        "each global function has a caller": uncalled(sources),
    })


if __name__ == "__main__":
    sys.exit(main())
