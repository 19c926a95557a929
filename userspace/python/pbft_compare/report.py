# SPDX-License-Identifier: GPL-2.0
"""The results as tables of text."""
import textwrap

from .difference import CHANCE, CONFIDENCE, MARGIN, Estimate, estimate
from .messages import printable
from .results import KINDS, Host, Results
from .summary import TITLES, summarize

FEW_ROUNDS = 4
WIDTH = 100
WIDE = 100      # times its figure; an interval that reaches further would only stretch the tables
PROBED = {"round_trip_us": "round trip from clients, us", "flush_us": "journal flush, us"}


def interval(found: Estimate, digits: int) -> str:
    if found.value is None:
        return "-"
    middle = f"{found.value:.{digits}f}"
    if found.low is None or found.high is None:
        return middle
    if found.high > WIDE * found.value:
        return f"{middle} (wide)"
    return f"{middle} ({found.low:.{digits}f}-{found.high:.{digits}f})"


def figure(found: Estimate) -> str:
    return interval(found, 1 if (found.value or 0) < 100 else 0)


def aligned(rows: list[list[str]]) -> list[str]:
    """An empty row becomes an empty line."""
    widths = [max(map(len, column)) for column in zip(*filter(None, rows))]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def headline(results: Results) -> str:
    setting, replicas = results.setting, sum(bool(m.address) for m in results.machines)
    length = f"{setting.ops} operations" if setting.ops else f"{setting.seconds:g} s"
    return (f"{replicas} replicas, {setting.rounds} round{'s' * (setting.rounds > 1)} of {length}"
            f"{'' if results.complete else ' (ended early)'}, clients on {setting.client_machine}"
            f"{''.join(', ' + x for x in setting.set)}.")


def hardware(results: Results) -> list[str]:
    """Return a sentence for each group of equal machines."""
    def facts(m: Host) -> str:
        disk = f", {m.file_system.partition(' ')[0]} on {m.disk}" if m.address else ""
        return (f"kpbft {m.release}, Linux {m.linux}, {m.processors} x "
                f"{m.processor or 'an unknown processor'}{disk}")

    groups: dict[str, list[str]] = {}
    for machine in results.machines:
        groups.setdefault(facts(machine), []).append(machine.name)
    return [f"{', '.join(names)}: {text}." for text, names in groups.items()]


def method(results: Results) -> list[str]:
    setting = results.setting
    counted = [m.name for m in results.machines if m.address and m.name != setting.client_machine]
    return [headline(results),
            f"The clients run in up to {setting.client_processes} processes.",
            f"The daemons of both kinds poll for up to {setting.spin_us} us before they sleep."
            if setting.spin_us else "The daemons of both kinds sleep without polling.",
            f"Processor time is the mean of {', '.join(counted)}."]


def tables(results: Results) -> list[list[str]]:
    rows: list[list[str]] = []
    for field, title in PROBED.items():
        rows += [[], [title, *KINDS, "", ""]]
        for name in dict.fromkeys(x.machine for x in results.probes):
            rows.append([f"  {name}", *(
                figure(estimate([getattr(x, field) for x in results.probes
                                 if (x.machine, x.kind) == (name, kind)])) for kind in KINDS),
                         "", ""])
    summary = summarize(results)
    for field, title in TITLES.items():
        table = [[f"  {x.load}", figure(x.kernel), figure(x.userspace), interval(x.ratio, 2),
                  x.better] for x in summary if x.figure == field and x.better]
        if table:
            rows += [[], [title, *KINDS, "kernel/userspace", "better"], *table]
    return rows


def notes(results: Results) -> list[str]:
    found = [f"A figure is the geometric mean of the rounds, with its {CONFIDENCE:.0%} confidence "
             "interval (Student's t). A kind is named as better only if the rounds show a "
             f"difference of over {MARGIN - 1:.0%}. With two equal clusters, fewer than one report "
             f"in {1 / CHANCE:.0f} names any."]
    if any("/" in run.workload for run in results.runs):
        found.append("A/B is an empty operation with a request of A KB and a reply of B KB.")
    rounds = [len(runs[KINDS[0]]) for runs in results.paired().values()]
    if not results.complete:
        found.append(f"The comparison has ended early. Each load above has at least {min(rounds)} "
                     f"of its {results.setting.rounds} rounds.")
    if min(rounds) < FEW_ROUNDS:
        found.append(f"Fewer than {FEW_ROUNDS} rounds can hardly show a difference.")
    return found + results.notes


def report(results: Results) -> str:
    def wrapped(texts: list[str]) -> list[str]:
        return [line for text in texts for line in textwrap.wrap(text, WIDTH)]

    machines = [[m.name, m.address, m.linux, str(m.processors), f"{m.busy_without_load:.2f}"]
                for m in results.machines if m.address]
    lines = [*method(results), "",
             *aligned([["machine", "address", "Linux", "processors", "busy without load"],
                       *machines]), "",
             *wrapped([f"On {x}" for x in hardware(results)]),
             *aligned(tables(results)), "", *wrapped(notes(results))]
    return "".join(printable(line) + "\n" for line in lines)
