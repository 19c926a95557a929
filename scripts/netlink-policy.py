#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Generate the module's netlink policies from the specification.

Writes kmod/netlink/policy.c and kmod/netlink/policy.h from
Documentation/netlink/specs/pbft.yaml: for each command that may be sent to the kernel its
attributes, their types and their limits. The entries of the cluster's settings come from their
table in C, so this only checks that the specification agrees with that table.

usage: netlink-policy.py [--check]    --check only reports whether the files are up to date
"""
import os
import re
import sys
from typing import Any

import yaml  # type: ignore[import]

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SPEC = "Documentation/netlink/specs/pbft.yaml"
HEAD = f"/* Made by scripts/netlink-policy.py from {SPEC}. */\n"
# Attributes that only the kernel sends, by attribute set. The policies must leave them out, and the
# specification's format cannot express that.
OUTPUT_ONLY = {"node": {"counter"}, "recovery": {"seq", "ended"}}
PLAIN = {"u8": "NLA_U8", "u32": "NLA_U32", "u64": "NLA_U64", "flag": "NLA_FLAG"}
SETTINGS = "kmod/core/base/settings.h"
ROW = re.compile(r'\n(?:CORE|HOST)\("\w+", (\w+),.*?(PBFT_A_\w+)', re.S)
WIDE = "ID", "TIME"     # the kinds of settings that have 64 bits
SETTING_MACRO = """
#define CORE(key, kind, field, flags, json, description, attr, report) \\
\t[attr] = { \\
\t.type = PBFT_VALUE_##kind == PBFT_VALUE_ID || PBFT_VALUE_##kind == PBFT_VALUE_TIME ? NLA_U64 : \\
\t\tPBFT_VALUE_##kind == PBFT_VALUE_MAC ? NLA_NUL_STRING : NLA_U32, \\
\t.len = PBFT_VALUE_##kind == PBFT_VALUE_MAC ? 63 : 0 },
#define HOST CORE
#define DAEMON(...)
"""


class Spec:
    """The parts of the netlink specification from which the policies are generated."""

    def __init__(self) -> None:
        with open(os.path.join(TOP, SPEC), encoding="utf-8") as text:
            spec = yaml.safe_load(text)
        self.consts = {d["name"]: d["value"] for d in spec["definitions"] if d["type"] == "const"}
        self.sets = {s["name"]: s for s in spec["attribute-sets"]}
        self.operations = spec["operations"]["list"]

    def constant(self, of: str, name: str) -> str:
        return str(self.sets[of]["name-prefix"] + name).replace("-", "_").upper()

    def entry(self, of: str, attr: dict[str, Any]) -> str:
        """Return an attribute's line in a policy."""
        kind = attr["type"]
        checks = {k: self.consts.get(v, v) for k, v in attr.get("checks", {}).items()}
        if kind == "string":
            value = f"{{ .type = NLA_NUL_STRING, .len = {checks['max-len']} }}"
        elif kind == "nest":
            nested = attr["nested-attributes"]
            value = "{ .type = NLA_NESTED }" if attr.get("multi-attr") else \
                f"NLA_POLICY_NESTED(pbft_{nested}_policy)"
        elif "exact-len" in checks:
            value = f"NLA_POLICY_EXACT_LEN({checks['exact-len']})"
        elif "min-len" in checks:
            value = f"NLA_POLICY_MIN_LEN({checks['min-len']})"
        elif kind == "binary":
            value = f"{{ .type = NLA_BINARY, .len = {checks['max-len']} }}"
        elif "min" in checks:
            value = f"NLA_POLICY_RANGE({PLAIN[kind]}, {checks['min']}, {checks['max']})"
        elif "max" in checks:
            value = f"NLA_POLICY_MAX({PLAIN[kind]}, {checks['max']})"
        else:
            value = f"{{ .type = {PLAIN[kind]} }}"
        return f"\t[{self.constant(of, attr['name'])}] = {value},\n"

    def policy(self, name: str, of: str, names: list[str]) -> tuple[str, str]:
        """Return the declaration and the definition of a policy."""
        chosen = [a for a in self.sets[of]["attributes"] if a["name"] in names]
        last = self.constant(of, chosen[-1]["name"])
        entries = [self.entry(of, a) for a in chosen]
        if name == "set":
            last, entries = "PBFT_A_MAX", with_settings(entries)
        head = f"const struct nla_policy pbft_{name.replace('-', '_')}_policy[{last} + 1]"
        return f"extern {head};\n", f"\n{head} = {{\n" + "".join(entries) + "};\n"


def with_settings(entries: list[str]) -> list[str]:
    """Replace the entries of the cluster's settings by an expansion of their table."""
    with open(os.path.join(TOP, SETTINGS), encoding="ascii") as text:
        rows = ROW.findall(text.read())
    for kind, attr in rows:
        policy = "NUL_STRING, .len = 63" if kind == "MAC" else "U64" if kind in WIDE else "U32"
        entry = f"\t[{attr}] = {{ .type = NLA_{policy} }},\n"
        if entry not in entries:
            sys.exit(f"{SPEC}:1: error: the command set lacks {attr} of {SETTINGS}, as {policy}")
        entries.remove(entry)
    return ['#include "core/base/settings.h"\n', *entries]


def make() -> dict[str, str]:
    """Return the text of each generated file."""
    spec = Spec()
    both = []
    for of, output_only in OUTPUT_ONLY.items():
        names = [a["name"] for a in spec.sets[of]["attributes"] if a["type"] != "pad"]
        both.append(spec.policy(of, of, [n for n in names if n not in output_only]))
    for op in spec.operations:
        if "request" in op.get("do", {}):
            # If a command has the name of a nested attribute set, their policies would have the
            # same name, so the command's gets a suffix.
            name = op["name"] if op["name"] not in OUTPUT_ONLY else op["name"] + "-report"
            both.append(spec.policy(name, "main", op["do"]["request"]["attributes"]))
    guard = "PBFT_POLICY_H"
    return {
        "kmod/netlink/policy.h":
            "/* SPDX-License-Identifier: GPL-2.0 */\n" + HEAD +
            f"#ifndef {guard}\n#define {guard}\n\n#include <net/netlink.h>\n"
            "#include <linux/pbft.h>\n\n" + "".join(b[0] for b in both) +
            f"\n#endif /* {guard} */\n",
        "kmod/netlink/policy.c":
            "// SPDX-License-Identifier: GPL-2.0\n" + HEAD +
            '#include "core/base/setting_kinds.h"\n#include "policy.h"\n' + SETTING_MACRO +
            "".join(b[1] for b in both),
    }


def main() -> int:
    if sys.argv[1:] not in ([], ["--check"]):
        print(__doc__, file=sys.stderr)
        return 2
    status = 0
    for name, text in make().items():
        path = os.path.join(TOP, name)
        if not sys.argv[1:]:
            with open(path, "w", encoding="ascii") as out:
                out.write(text)
            continue
        with open(path, encoding="ascii") as there:
            if there.read() != text:
                print(f"{name}:1: error: not what {SPEC} says: run scripts/netlink-policy.py")
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
