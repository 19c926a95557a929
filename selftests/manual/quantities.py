# SPDX-License-Identifier: GPL-2.0
"""Compares the constants, limits and defaults that the manual quotes with the code."""
import functools
import json
import re
import subprocess
import tempfile
from collections import defaultdict
from fractions import Fraction
from pathlib import Path
from typing import Union

from pages import TOP, man_pages, matches, pages, program, tree, users_pages

SIZES = {"KiB": 2**10, "MiB": 2**20, "GiB": 2**30, "K": 2**10, "M": 2**20, "G": 2**30}
TIMES = {"ns": 1, "µs": 10**3, "us": 10**3, "ms": 10**6, "s": 10**9, "second": 10**9,
         "min": 60 * 10**9, "minute": 60 * 10**9, "h": 3600 * 10**9, "hour": 3600 * 10**9,
         "day": 86400 * 10**9}
NUMBER = r"(?<![\w.,^])\d+(?:,\d{3})*(?:\.\d+)?"
# A number may be followed by its unit, and by what it counts.
CONSTANT = rf"({NUMBER}(?:\s*[a-zA-Zµ]+){{0,3}})\s+\(``?([A-Z]\w+)``?\)"
# A constant is in bytes or nanoseconds, unless its name has one of these words.
SCALES = {"MIB": SIZES["MiB"], "US": TIMES["us"], "MS": TIMES["ms"], "SECONDS": TIMES["s"],
          "MVCC_TTL": TIMES["s"]}

Value = Union[Fraction, str]


def value_of(text: str, name: str = "") -> Value:
    """Return bytes, nanoseconds or a count. A text that is no number stays as it is."""
    found = re.match(rf"({NUMBER})\s*([a-zA-Zµ]*)", text)
    if not found:
        return text
    number, unit = Fraction(found[1].replace(",", "")), found[2]
    unit = unit if unit in TIMES else unit.removesuffix("s")
    scale = next((SCALES[word] for word in SCALES if f"_{word}_" in f"{name}_"), 1)
    return number * (SIZES | TIMES).get(unit, 1) / scale


@functools.cache
def definitions(name: str) -> list[str]:
    pattern = re.compile(rf"^\s*(#\s*define\s+{name}\s|{name}\s*[=,])", re.M)
    return [file for file, text in tree().items() if name in text and
            re.match(r"(kmod|uapi|userspace)/.*\.[ch]$", file) and pattern.search(text)]


def compiler_errors(file: str, lines: list[str]) -> str:
    """Compile the lines after a header or a C file. Of the module's files, only macros count."""
    source = f'#include "{file}"\n'
    if re.match("kmod/(?!core/|shared/)", file):
        source = "".join(re.findall(r"^#define \w+\s.*[^\\]\n", tree()[file], re.M))
    source = '#include <linux/kernel.h>\n#include "lib/util/clock.h"\n' + source
    libraries = subprocess.check_output(["pkg-config", "--cflags", "libnl-genl-3.0"], text=True)
    return subprocess.run(
        ["gcc", "-std=gnu23", "-D_GNU_SOURCE", "-w", "-fsyntax-only", "-Iuserspace/include",
         "-Iuapi", "-Ikmod", "-Iuserspace", "-I.", f"-I{program('../gen')}",
         *libraries.split(), "-xc", "-"],
        input=source + "\n".join(lines), cwd=TOP, capture_output=True, text=True,
        check=False).stderr


def wrong_constants() -> list[str]:
    problems, asserted = [], defaultdict(list)
    for place, found in matches(CONSTANT, pages()):
        name = found[2]
        if not name.isupper() or "/performance/" in place:
            continue
        if not definitions(name):
            problems.append(f"{place}: {name} is not defined")
        for file in definitions(name):
            asserted[file].append(f'static_assert(({name}) == {value_of(found[1], name)}ull, '
                                  f'"{place}: {name} is not {" ".join(found[1].split())}");')
    for file, lines in asserted.items():
        problems += re.findall(r"error: (.*)", compiler_errors(file, lines))
    return problems if asserted else ["the manual quotes no constant"]


@functools.cache
def settings() -> tuple[dict[str, Value], dict[str, Value]]:
    """Return the settings of a cluster file that has none, and those that pbftctl init writes."""
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run([program("pbftctl"), "init", *(f"127.0.0.{i}" for i in range(1, 5))],
                       cwd=directory, check=True, capture_output=True)
        text = Path(directory, "cluster/cluster.conf").read_text("utf-8")
        replicas = re.findall(r"\[Replica\]\nId.*\nPublicKey.*\nEndpoint.*\n", text)
        Path(directory, "plain").write_text("[Cluster]\nId = 1\n" + "".join(replicas), "utf-8")
        plain = json.loads(subprocess.check_output([program("pbftctl"), "check", "--json", "plain"],
                                                   cwd=directory, stderr=subprocess.DEVNULL))
    rows = re.findall(r'^[A-Z]+\("(\w+)", (\w+), .*"(\w+)",$', tree()["kmod/core/base/settings.h"],
                      re.M)
    by_init = {key: value_of(value) for key, value in
               re.findall(r"^(\w+) = (.*)", text.partition("\n\n")[0], re.M)}
    return by_init | {key: ("no", "yes")[plain[field]] if kind == "SWITCH" else
                      value_of(str(plain[field])) for key, kind, field in rows}, by_init


def entries(page: str) -> dict[str, str]:
    """Return the text of each tagged paragraph of a man page by its tag, both without markup."""
    def plain(text: str) -> str:
        return " ".join(re.sub(r'(?m)^\.[BIR]+ |\\f[BIRP]|\\|"', "", text).split())

    paragraph = r"(?s)^\.TP\n(.*?)\n(.*?)(?=^\.(?:TP|SH|SS)|\Z)"
    return {plain(tag): plain(text) for tag, text in re.findall(paragraph, page, re.M)}


def wrong_settings() -> list[str]:
    plain, by_init = settings()
    default = r"``?(\w+)``?\s+\(`*([^()`]+)`*\s+by\s+default\)"
    problems = [f"{place}: {found[0]}" for place, found in matches(default, pages())
                if found[1] in plain and
                value_of(found[2]) not in (plain[found[1]], by_init.get(found[1]))]
    page = man_pages()["Documentation/man/pbft-cluster.5"].partition(".SH [Replica]")[0]
    for key, text in entries(page).items():
        for pattern, actual in (r"Default ([\w()]+)", plain), (r"init writes ([\w()]+)", by_init):
            if (said := re.search(pattern, text)) and value_of(said[1]) != actual.get(key):
                problems.append(f"pbft-cluster(5): {key}: {said[0]}")
    return problems


def wrong_options() -> list[str]:
    """Compare each program's man page with its --help: the options, and their numeric defaults."""
    default = rf"[Dd]efault(?::| is)? ({NUMBER}[KMG]?)(?![.\d]*\d)"
    problems = []
    for name in "pbftd", "pbft-kv", "pbft-bench", "pbft-etcd", "pbft-redis", "pbft-convert":
        page = next(text for file, text in man_pages().items() if Path(file).stem == name)
        usage = subprocess.check_output([program(name), "--help"], text=True)
        for option, text in re.findall(r"(?s)^ +(?:-\w, )?(--[\w-]+)(.*?)(?=^ +(?:-\w, )?--|\Z)",
                                       usage, re.M):
            entry = " ".join(text for tag, text in entries(page).items()
                             if re.search(rf"{option}(?![\w-])", tag))
            said = re.search(default, entry)
            actual = re.search(default, " ".join(text.split()))
            if option not in page.replace("\\", "") and option not in ("--help", "--version"):
                problems.append(f"the man page of {name} lacks {option}")
            elif said and actual and value_of(said[1]) != value_of(actual[1]):
                problems.append(f"the man page of {name}: {option}: {said[0]}")
    return problems


def unchecked_sizes() -> list[str]:
    """A size in binary units is a limit. Some page must quote it with its constant."""
    checked = {value_of(found[1]) for _, found in matches(CONSTANT, users_pages())}
    checked |= {*settings()[0].values(), *settings()[1].values()}
    texts = {name: text for name, text in (users_pages() | man_pages()).items()
             if "/performance/" not in name}
    return [f"{place}: {found[0]}" for place, found in matches(rf"{NUMBER}\s[KMG]iB", texts)
            if value_of(found[0]) not in checked]
