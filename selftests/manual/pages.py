# SPDX-License-Identifier: GPL-2.0
"""The manual's pages and the tree's other files, as texts."""
import functools
import os
import re
from pathlib import Path
from typing import Iterator

TOP = Path(__file__).resolve().parents[2]
DIRECTORIES = "Documentation", "kmod", "scripts", "selftests", "uapi", "userspace"
PAGE = re.compile(r"README\.md$|Documentation/(?!examples/).*\.(rst|md)$")


@functools.cache
def tree() -> dict[str, str]:
    paths = [*TOP.iterdir(), *TOP.glob(".ci/*"),
             *(path for directory in DIRECTORIES for path in (TOP / directory).rglob("*"))]
    return {str(path.relative_to(TOP)): path.read_text("utf-8", "replace") for path in sorted(paths)
            if path.is_file() and path.suffix not in (".xz", ".gz", ".pyc")}


def pages(changelog: bool = False) -> dict[str, str]:
    """The changelog may name what no longer exists, so most checks leave it out."""
    return {name: text for name, text in tree().items()
            if PAGE.match(name) and (changelog or "changelog" not in name)}


def users_pages(changelog: bool = False) -> dict[str, str]:
    return {name: text for name, text in pages(changelog).items() if "/internals/" not in name}


def man_pages() -> dict[str, str]:
    return {name: text for name, text in tree().items() if name.startswith("Documentation/man/")}


def matches(pattern: str, texts: dict[str, str]) -> Iterator[tuple[str, re.Match[str]]]:
    """Yield each match with its place, as FILE:LINE."""
    for name, text in texts.items():
        for found in re.finditer(pattern, text, re.M):
            yield f"{name}:{text.count(chr(10), 0, found.start()) + 1}", found


def program(name: str) -> str:
    return str(Path(os.environ.get("PBFT_BIN", TOP / "build/bin")).resolve() / name)
