#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Compare the manual with the tree and its programs, and print TAP.

"Writing the manual" in Documentation/internals/contributing.rst has the forms that are checked.
"""
import re
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[2] / "scripts"))

import names  # noqa: E402
import quantities  # noqa: E402
from layers import report  # noqa: E402
from pages import tree  # noqa: E402


def is_excepted(problem: str) -> bool:
    place, _, text = problem.partition(": ")
    rows = re.findall(r"^([\w.-]+): (.*)", tree()["selftests/manual/exceptions.txt"], re.M)
    return any(Path(place).name.startswith(file + ":") and text in texts.split(", ")
               for file, texts in rows)


CHECKS = {
    "the files that the manual names exist": names.missing_files(),
    "so do its functions, constants, settings, options and counters": names.missing_names(),
    "so do the pages that other files name": names.missing_pages(),
    "the codes of pbftctl doctor are listed": names.wrong_findings(),
    "no page for users links to one for developers": names.links_to_internals(),
    "only the pages on upgrades, stored data and figures name a release": names.named_releases(),
    "each quoted constant has its value": quantities.wrong_constants(),
    "each quoted default of a setting is right": quantities.wrong_settings(),
    "the man pages have the programs' options and their defaults": quantities.wrong_options(),
    "each size on a page for users is a checked limit": quantities.unchecked_sizes(),
}

sys.exit(report({title: [problem for problem in problems if not is_excepted(problem)]
                 for title, problems in CHECKS.items()}))
