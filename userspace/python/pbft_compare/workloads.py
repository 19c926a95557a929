# SPDX-License-Identifier: GPL-2.0
"""The workloads: their names, and what pbft-bench does for each."""
import re
from fractions import Fraction
from typing import NamedTuple

DEFAULT = "put,get,miss,0/0,4/0,0/4"
KB = 1024
VALUE = 100             # bytes of a value, unless the workload names a size
VALUE_MIN = 32          # pbft-bench begins each value with a tag that may be this long
SIZE_MAX = 59 * KB      # PBFT_KV_VALUE_MAX


class Workload(NamedTuple):
    name: str
    title: str
    options: str        # of pbft-bench
    request: int = 0    # bytes of payload
    reply: int = 0
    before: str = ""    # the options of one operation that must precede the others


def size(text: str, least: int = 0) -> int:
    """A bare number is in KB, as in the PBFT paper."""
    found = re.fullmatch(r"([0-9]{1,9}(?:\.[0-9]{1,9})?)(B|K|KB|KiB|)", text)
    value = Fraction(found[1]) * (1 if found[2] == "B" else KB) if found else Fraction(-1)
    if not least <= value <= SIZE_MAX or value.denominator != 1:
        raise ValueError(f'"{text}" is not a size from {size_name(least)} to {SIZE_MAX // KB} KB: '
                         "4 means 4 KB, as in the PBFT paper, and 100B means 100 bytes")
    return int(value)


def size_name(count: int) -> str:
    return f"{count}B" if count % KB else str(count // KB)


def workload(text: str) -> Workload:
    """Raise ValueError, with a sentence for the user, if @text names none."""
    if "/" in text:
        request, reply = map(size, text.split("/", 1))
        name = f"{size_name(request)}/{size_name(reply)}"
        return Workload(name, name, f"-w {request}/{reply}", request, reply)
    if text == "miss":
        return Workload(text, "get of a new key", "-w get --key-space 1000000000")
    verb, sized, given = text.partition(":")
    if verb not in ("put", "get"):
        raise ValueError(f'"{text}" is not put, get or miss, nor two sizes such as 4/0')
    value = size(given, VALUE_MIN) if sized else VALUE
    name, of = verb, ""
    if value != VALUE:
        name = f"{verb}:{size_name(value)}"
        of = f" of {value} bytes" if value % KB else f" of {value // KB} KB"
    put = f"-w put --value-size {value}"
    if verb == "put":
        return Workload(name, f"put{of}", put, request=value)
    # Only this workload is answered from the module's cache. The puts overwrite its key.
    return Workload(name, f"repeated get{of}", "-w get --key-space 1", reply=value,
                    before=f"{put} --key-space 1")
