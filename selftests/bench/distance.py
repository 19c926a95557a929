#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Compare pbft-etcd with etcd behind a long or lossy link: `make bench-distance`.

Prints Markdown. If PBFT_OLD_BIN names a directory with pbftctl, pbftd and pbft-etcd of another
release, it also compares small requests on loopback with that release.
"""
import argparse
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from joined import Joined, go_program
from local import BUILD, ETCD, HERE, MEMORY, Failed, Peer, Servers, run, stop
from rounds import row, table

FAR = "10.8.0.2"


class Row(NamedTuple):
    title: str
    data: str                       # what distance.go must have written
    aims: dict[str, float] = {}     # the highest ratio that meets the target, by link

    def is_latency(self) -> bool:
        return self.title.endswith(", ms")


# Data are written just before their first row, so that no other history follows that of a watch.
ROWS = {
    "get": Row("a `get`, ms", "few"),
    "put": Row("a `put`, ms", "few"),
    "list": Row("a list of 32 MB, s", "large", {"20": 1.5, "20/1": 3}),
    "beside": Row("a `get` beside that list, ms", "large"),
    "pages": Row("40,000 keys of 1 KB in pages of 500, s", "medium", {"20": 1.3}),
    "keys": Row("those keys without values, in one list, s", "medium", {"20": 2}),
    "small": Row("a list of 20,000 values of 100 bytes, s", "small", {"20": 3}),
    "watch": Row("a watch of 3000 updates of 4 KB, with previous values, s", "updates",
                 {"20": 2, "20/1": 3}),
    "resume": Row("1000 watches resume, s", "agents", {"20": 3}),
}
LOOPBACK_ROWS = {
    "get": ROWS["get"],
    "few": Row("a list of 50 keys of 1 KB, ms", "few"),
    "event": Row("a `put` and its event, ms", "few"),
}


class Link(Servers):
    """The link of wan-link.c. A command that follows @enter runs at its far end."""

    def __init__(self, stack: ExitStack, seed: int) -> None:
        super().__init__(stack, MEMORY)
        self.spawn("link", BUILD / "bin/wan-link", "far", 0, 0, seed, self.dir / "control")
        self.wait_logged("link", "seed")
        self.enter = ["nsenter", "-n", "-t", str(self.processes["link"].pid)]

    def set(self, name: str) -> None:
        """@name is the round trip in ms, and optionally a slash and the loss in percent."""
        log, (round_trip, _, loss) = self.dir / "link", name.partition("/")
        before = log.stat().st_size
        (self.dir / "control").write_text(f"{float(round_trip) / 2} {loss or 0}\n")
        self.wait_for("link", lambda: log.stat().st_size > before)

    def megabytes(self) -> float:
        """Return what both ends have sent, with the IP headers and the packets that were lost."""
        return sum(int(line.split()[9]) for pid in ("self", self.processes["link"].pid)
                   for line in Path(f"/proc/{pid}/net/dev").read_text().splitlines()
                   if line.split()[0] in ("near:", "far:")) / 1e6


class Client:
    """A process of distance.go, which keeps its connection for all rounds of a row."""

    def __init__(self, stack: ExitStack, command: list[str]) -> None:
        self.process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        stack.callback(stop, self.process)
        self._answer()

    def _answer(self) -> bytes:
        assert self.process.stdout
        if not (line := self.process.stdout.readline()):
            raise Failed(f"the client has failed: {self.process.args!r}")
        return line

    def measure(self, what: Row) -> float:
        assert self.process.stdin
        self.process.stdin.write(b"\n")
        return float(self._answer()) * (1000 if what.is_latency() else 1)


def requests(cluster: Joined) -> tuple[int, int]:
    """Return how many requests the replicas have executed in order, and how many as reads."""
    counters = [cluster.status(i)["counters"] for i in range(4)]
    return sum(c["ops"] for c in counters), sum(c["reads"] for c in counters)


class Benchmark:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options, self.program = options, go_program(HERE / "distance.go")

    def command(self, endpoint: str, *words: str) -> list[str]:
        return [str(self.program), endpoint, str(self.options.percent), *words]

    def compare(self, link: Link, cluster: Joined, etcd: Peer, name: str, setting: str) -> str:
        what = ROWS[name]
        times: tuple[list[float], list[float]] = [], []
        sizes: tuple[list[float], list[float]] = [], []
        link.set(setting)
        # Neither system may begin with what it has learned about another link.
        stop(cluster.processes["gateway"])
        cluster.start_gateway()
        with ExitStack() as stack:
            clients = [Client(stack, self.command(endpoint, "measure", name))
                       for endpoint in (cluster.endpoint, etcd.leader())]
            before = requests(cluster)
            for _ in range(self.options.rounds):
                for client, took, moved in zip(clients, times, sizes):
                    sent = link.megabytes()
                    took.append(client.measure(what))
                    moved.append(link.megabytes() - sent)
            ordered, reads = (a - b for a, b in zip(requests(cluster), before))
        size = "" if what.is_latency() else " and ".join(
            f"{statistics.median(moved):.1f}" for moved in sizes)
        share = "" if name == "put" else f"{100 * ordered / (ordered + reads):.1f} %"
        title = setting.replace("/", " ms, ") + (" % loss" if "/" in setting else " ms")
        aim = what.aims.get(setting, 0) if self.options.percent == 100 else 0
        return f"{row(f'{what.title} | {title}', *times, 2, aim)} {size} | {share} |"

    def beside_etcd(self, names: list[str]) -> Iterator[str]:
        with ExitStack() as stack:
            link = Link(stack, self.options.seed)
            cluster = Joined(stack, MEMORY, host=FAR)
            cluster.enter = link.enter
            cluster.start_all()
            cluster.start_gateway()
            etcd = Peer(stack, MEMORY, ETCD, host=FAR, enter=link.enter)
            control = Path("/proc/sys/net/ipv4/tcp_congestion_control").read_text().strip()
            yield (f"Four replicas and three members of {etcd.name}, whose TCP uses {control}, "
                   f"on {run([HERE / 'processors.sh']).strip()}. "
                   f"Medians of {self.options.rounds} rounds, with the seed {self.options.seed}.\n")
            yield ("| | round trip | pbft-etcd | etcd | ratio | range of the rounds "
                   "| MB on the link | reads ordered |\n" + "|---" * 8 + "|")
            filled = set()
            for name in names:
                if (data := ROWS[name].data) not in filled:
                    filled.add(data)
                    link.set("0")
                    for endpoint in cluster.endpoint, etcd.leader():
                        run(self.command(endpoint, "fill", data))
                for setting in self.options.links:
                    yield self.compare(link, cluster, etcd, name, setting)

    def beside_release(self, old: Path) -> Iterator[str]:
        yield "\nOn loopback:\n"
        yield from table("this tree", run([old / "pbft-etcd", "--version"]).strip())
        with ExitStack() as stack:
            clusters = [Joined(stack, MEMORY, programs=p) for p in (BUILD / "bin", old)]
            for cluster in clusters:
                cluster.start_all()
                cluster.start_gateway()
                run(self.command(cluster.endpoint, "fill", "few"))
            for name, what in LOOPBACK_ROWS.items():
                with ExitStack() as inner:
                    clients = [Client(inner, self.command(cluster.endpoint, "measure", name))
                               for cluster in clusters]
                    # These rounds are short, and the differences small.
                    rounds = [[client.measure(what) for client in clients]
                              for _ in range(3 * self.options.rounds + 1)][1:]
                yield row(what.title, [r[0] for r in rounds], [r[1] for r in rounds], 3)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW",
                        help=f"{', '.join(ROWS)}, or release for PBFT_OLD_BIN; default: all")
    parser.add_argument("--links", default="0,2,20,20/1", type=lambda text: text.split(","),
                        help="round trips in ms, each with an optional loss in percent; "
                             "default: %(default)s")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--percent", type=int, default=100, choices=range(1, 101), metavar="1-100",
                        help="use only this share of the keys, for a trial")
    parser.add_argument("--seed", type=int, default=time.time_ns() % 1000000, help="of the losses")
    options = parser.parse_args()
    if unknown := set(options.rows) - {*ROWS, "release"}:
        parser.error(f"there is no row {min(unknown)}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    options.old = os.environ.get("PBFT_OLD_BIN")
    if "release" in options.rows and not options.old:
        parser.error("the row release needs PBFT_OLD_BIN")
    for program in "pbftctl", "pbftd", "pbft-etcd":
        if options.old and not Path(options.old, program).exists():
            parser.error(f"PBFT_OLD_BIN has no {program}")
    return options


def main() -> None:
    options = parse_options()
    if "IN_NAMESPACE" not in os.environ:
        os.execvpe("unshare", ["unshare", "-rn", sys.executable, *sys.argv],
                   {**os.environ, "IN_NAMESPACE": "yes", "no_proxy": "*", "NO_PROXY": "*"})
    run(["ip", "link", "set", "lo", "up"])
    benchmark, parts = Benchmark(options), []
    if options.percent < 100:
        print(f"This trial has only {options.percent} percent of the keys that the rows name.")
    if names := [name for name in ROWS if name in (options.rows or ROWS)]:
        parts.append(benchmark.beside_etcd(names))
    if options.old and (not options.rows or "release" in options.rows):
        parts.append(benchmark.beside_release(Path(options.old).resolve()))
    for part in parts:
        for line in part:
            print(line, flush=True)


if __name__ == "__main__":
    try:
        main()
    except Failed as failure:
        sys.exit(str(failure))
