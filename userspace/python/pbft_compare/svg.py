# SPDX-License-Identifier: GPL-2.0
"""The elements of a picture that compares the two kinds of replica."""
from html import escape

from .messages import printable

COLOURS = {"kernel": "#1f5fa8", "userspace": "#d9730d"}
MARGIN = 20
HEAD = 90       # the height of the title and the legend


def text(x: float, y: float, words: str, anchor: str = "start", size: int = 12) -> str:
    return (f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" font-size="{size}">'
            f'{escape(printable(words))}</text>')


def line(points: list[tuple[float, float]], colour: str = "#ddd", width: float = 1,
         dashed: bool = False) -> str:
    places = " ".join(dict.fromkeys(f"{x:.1f},{y:.1f}" for x, y in points))
    dashes = ' stroke-dasharray="4 3"' if dashed else ""
    return (f'<polyline points="{places}" fill="none" stroke="{colour}" stroke-width="{width}"'
            f'{dashes}/>')


def dot(x: float, y: float, colour: str, filled: bool = True) -> str:
    return (f'<circle cx="{x:.1f}" cy="{y:.1f}" r="2.5" stroke="{colour}" '
            f'fill="{colour if filled else "white"}"/>')


def picture(width: int, height: int, title: str, subtitle: str, elements: list[str]) -> str:
    head = [text(MARGIN, 28, title, size=16), text(MARGIN, 48, subtitle)]
    for x, (kind, colour) in zip((MARGIN, MARGIN + 150), COLOURS.items()):
        head += [line([(x, 66), (x + 20, 66)], colour, 4), text(x + 26, 70, f"{kind} replicas")]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}" font-family="sans-serif">',
        '<rect width="100%" height="100%" fill="white"/>', *head, *elements, "</svg>\n"])
