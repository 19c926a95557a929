#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""One bug for the core, from the lists in selftests/mutants (run.py there explains them).

usage: mutate.py NAME DIRECTORY

Writes the file with that bug to DIRECTORY/mutant.c and prints the path of the original.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../mutants"))
from bugs import bugs, path_of, plant    # pylint: disable=wrong-import-position,import-error


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    name, where = sys.argv[1:]
    for bug, path, hunks, _ in bugs():
        if bug == name:
            break
    else:
        sys.exit("no mutant is named %s" % name)
    text, why = plant(path, hunks)
    if why or not path.endswith(".c"):
        sys.exit("%s: %s" % (name, why or "it is not for a .c file"))
    os.makedirs(where, exist_ok=True)
    with open(os.path.join(where, "mutant.c"), "w", encoding="utf-8") as f:
        f.write(text)
    print(path_of(path))


if __name__ == "__main__":
    main()
