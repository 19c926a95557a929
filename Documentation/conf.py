# SPDX-License-Identifier: GPL-2.0
"""Sphinx configuration of the manual: make htmldocs."""
project = "kpbft"
extensions = ["myst_parser"]
highlight_language = "none"
html_title = "kpbft manual"
html_show_copyright = False
html_theme_options = {
    "description": "Byzantine fault-tolerant replication in the Linux kernel",
    "page_width": "1140px",
}
