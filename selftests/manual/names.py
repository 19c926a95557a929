# SPDX-License-Identifier: GPL-2.0
"""Checks that the names which the manual quotes exist, and where its pages point to."""
import fnmatch
import posixpath
import re
from typing import Iterator

from pages import DIRECTORIES, PAGE, TOP, man_pages, matches, pages, tree, users_pages

LITERAL = r"``([^`]+)``|(?<![`:\w])`([^`\n]+)`(?![`_])"
PATH = re.compile(rf"({'|'.join(DIRECTORIES)})/[\w./*{{}},-]*|[\w/-]+\.[ch]")
# A function, a constant, a setting, an option, or a counter or metric.
NAME = re.compile(r"(\w+)\(\)|([A-Z0-9]+_[A-Z0-9_]+)|((?:[A-Z][a-z]+){2,})|--([a-z][\w-]+).*|"
                  r"([a-z][a-z0-9]+_[a-z0-9_]+)")
# These pages say what a release has stored, how to leave it, or which one was measured.
ABOUT_RELEASES = re.compile(r"/(changelog|upgrade|convert|versions)\.rst|/pbft-convert\.8|"
                            r"/performance/")


def literals() -> Iterator[tuple[str, str]]:
    return ((place, found[1] or found[2]) for place, found in matches(LITERAL, pages()))


def exists(path: str) -> bool:
    if group := re.search(r"{(.*?)}", path):
        return all(exists(path.replace(group[0], each)) for each in group[1].split(","))
    return (TOP / path).exists() or any(fnmatch.filter(tree(), pattern)
                                        for pattern in (path, "*/" + path))


def missing_files() -> list[str]:
    return [f"{place}: {text}" for place, text in literals()
            if PATH.fullmatch(text) and "NAME" not in text and not exists(text)]


def missing_names() -> list[str]:
    code = "\n".join(text for name, text in tree().items() if not PAGE.match(name) and
                     name not in man_pages() and not name.endswith("README"))
    words = "".join(f"_{word}\n" for word in set(re.findall(r"\w+", code.replace("-", "_"))))

    def known(name: str) -> bool:
        """A page may omit a prefix such as PBFT_A_. The code adds a metric's prefix and suffix."""
        stem = re.sub("^pbft_|_(total|bucket|sum|count)$", "", name.replace("-", "_"))
        return f"_{name}\n" in words or f"_{stem}\n" in words

    return [f"{place}: {text}" for place, text in literals()
            if (name := NAME.fullmatch(text)) and not known(name[name.lastindex or 0])]


def wrong_findings() -> list[str]:
    """Compare the codes of pbftctl doctor with the rows of their page."""
    code = "".join(text for name, text in tree().items() if "/pbftctl/inspect/doctor" in name)
    listed = set(re.findall(r"^``([a-z-]+)`` ", tree()["Documentation/operate/findings.rst"], re.M))
    reported = set(re.findall(r'(?:PROBLEM|WARNING|NOTE),\s+"([a-z-]+)"', code))
    return [*(f"findings.rst: {each} is missing" for each in sorted(reported - listed)),
            *(f"findings.rst: {each} is gone" for each in sorted(listed)
              if f'"{each}"' not in code)]


def missing_pages() -> list[str]:
    """Sphinx checks the links between pages. These are the pages that other files name."""
    others = {name: text for name, text in tree().items()
              if not name.endswith(".rst") and not name.startswith("selftests/manual/")}
    named = r"[\w/-]+\.rst\b|Documentation/[\w/-]+\.md"
    return [f"{place}: {found[0]}" for place, found in matches(named, others)
            if not exists(re.sub(".*Documentation/|^/", "", found[0]))]


def links_to_internals() -> list[str]:
    def target(place: str, link: str) -> str:
        return posixpath.normpath(posixpath.join(posixpath.dirname(place), link))

    labels = {found[1] for place, found in matches(r"^\.\. _([\w-]+):", pages())
              if "/internals/" in place}
    glossaries = "".join(text.partition(".. glossary::")[2] for name, text in pages().items()
                         if "/internals/" in name)
    labels |= set(re.findall(r"^   (\w.*)", glossaries, re.M))
    users = {name: text for name, text in (users_pages(True) | man_pages()).items()
             if name != "README.md"}
    links = (r":(?:doc|ref|term):`(?:[^`]*<)?([^`<>]+)>?`|\]\(([^)]+)\)|"
             r"(Documentation/internals/[\w-]+)")
    return [f"{place}: {link}" for place, found in matches(links, users)
            if (link := found[found.lastindex or 0]) in labels or
            re.search(r"/internals/(?!index\b)", target(place, link))]


def named_releases() -> list[str]:
    texts = {name: text for name, text in (pages() | man_pages()).items()
             if not ABOUT_RELEASES.search(name)}
    release = r"(?<![\w.])0\.\d+\.0(?!\.?\d)"
    return [f"{place}: {found[0]}" for place, found in matches(release, texts)]
