# SPDX-License-Identifier: GPL-2.0
"""Sphinx configuration of the manual: make htmldocs."""
import os
import re
import subprocess
from typing import Any

from docutils import nodes  # type: ignore[import]
from sphinx.parsers import Parser

project = "kpbft"
extensions = ["myst_parser"]
source_suffix = {".rst": "restructuredtext", **{f".{section}": "man" for section in "13578"}}
myst_heading_anchors = 2
highlight_language = "none"
html_title = "kpbft manual"
html_show_copyright = False
html_theme_options = {
    "description": "Byzantine fault-tolerant replication in the Linux kernel",
    "page_width": "1140px",
}


class ManPage(Parser):
    """Makes a page of the manual from a man page, with links to the other man pages."""

    supported = ("man",)

    def parse(self, inputstring: Any, document: Any) -> None:
        directory, file = os.path.split(document["source"])
        name, section = file.rsplit(".", 1)
        html = subprocess.check_output(["mandoc", "-Thtml", "-Ofragment"], input=inputstring,
                                       encoding="utf-8")
        html = re.sub(r'(?s)<table class="(head|foot)">.*?</table>', "", html)
        html = re.sub(r"(</?h)([12])\b", lambda tag: f"{tag[1]}{int(tag[2]) + 1}", html)
        for other in os.listdir(directory):
            title, number = other.rsplit(".", 1)
            reference = f"<b>{title}</b>({number})"
            html = html.replace(reference, f'<a href="{title}.html">{reference}</a>')
        document += nodes.section("", nodes.title(text=f"{name}({section})"),
                                  nodes.raw(text=html, format="html"), ids=[name])


def setup(app: Any) -> None:
    app.add_source_parser(ManPage)
