# SPDX-License-Identifier: GPL-2.0
"""Places, time limits, and the little statistics that every stage uses."""
import json
import os
import re
import sys
import time

from local import Failed, of_latencies, run     # noqa: F401

HERE = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TOP = os.path.dirname(os.path.dirname(HERE))
B = os.path.join(TOP, os.environ.get("B", "build"))
DEFAULT_MAC = "siphash128"
MAC = os.environ.get("BENCH_MAC", DEFAULT_MAC)
OUT = os.path.join(B, "bench" if MAC == DEFAULT_MAC else "bench-" + re.sub(r"\W", "-", MAC))
QUICK = os.environ.get("BENCH_QUICK", "") not in ("", "0")


def say(text):
    print(f"bench: {text}", flush=True)


def save(name, data):
    path = os.path.join(OUT, name)
    with open(path, "w", encoding="utf-8") as f:
        json.dump(data, f, indent=1)
        f.write("\n")
    return path


# ---- statistics --------------------------------------------------------------------

def quantile(values, q):
    """Linear between the neighbours."""
    values = sorted(values)
    at = q * (len(values) - 1)
    low = int(at)
    high = min(low + 1, len(values) - 1)
    return values[low] + (values[high] - values[low]) * (at - low)


def median(values):
    return quantile(values, 0.5)


def spread(values):
    """Interquartile range: half of all repetitions lie within it."""
    return quantile(values, 0.75) - quantile(values, 0.25)


def figure(values, digits=4):
    """(median, spread) of repetitions."""
    return {"median": round(median(values), digits), "spread": round(spread(values), digits),
            "repetitions": len(values)}


def ratio(above, below, digits=4):
    """Of two series measured in turns: round by round, then the median."""
    if len(above) != len(below) or not above:
        raise Failed(f"{len(above)} and {len(below)} repetitions make no ratio")
    return figure([a / b for a, b in zip(above, below)], digits)


# ---- what was measured -----------------------------------------------------------

reuse = False       # report of what is there, measure what is not


def remembered(title, measure):
    """What @measure gives, JSON or text: kept, and with `reuse` taken from there."""
    path = os.path.join(OUT, "raw", re.sub(r"\W+", "-", title) + ".json")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if reuse and os.path.exists(path):
        with open(path, encoding="utf-8") as f:
            return json.load(f)
    began = time.monotonic()
    say(title)
    data = measure()
    say(f"  done after {time.monotonic() - began:.0f} s")
    with open(path, "w", encoding="utf-8") as f:
        json.dump(data, f)
    return data


def die(text):
    sys.exit(f"bench: {text}")
