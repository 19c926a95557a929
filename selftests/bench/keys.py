#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""Measure how the cost of a put depends on the number of keys.

Each size gets the four userspace replicas of pbftctl init, with their files in memory. 64 clients
overwrite random keys. The clusters take turns, so that a disturbance affects all sizes.
"""
import argparse
import shutil
import statistics
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from joined import started
from local import BUILD, MEMORY, Failed, Result, cpu_seconds

REPLICAS = 4
CLIENTS = 64
BYTES_PER_KEY = 700
# Memory that a replica needs without any keys, mostly its journal.
BYTES_PER_REPLICA = 300 << 20
# The targets, by number of keys: the largest acceptable ratios of processor time and of the 99th
# percentile of latency, each relative to the first cluster that is measured.
AIMS = {10**6: (1.5, 1.5), 10**7: (2.0, None)}


class Sample(NamedTuple):
    cpu_us: float       # processor time of one put at one backup, in microseconds
    p99_ms: float
    per_second: float


class Cluster:
    def __init__(self, stack: ExitStack, memory: Path, keys: int) -> None:
        self.replicas, self.keys = started(stack, memory, CLIENTS), keys
        self._load("--ops", keys, "-d", 64, "--sequential", clients=1)

    def _load(self, *options: object, clients: int = CLIENTS) -> Result:
        return self.replicas.load("put", clients, "--key-space", self.keys, "--warmup", 0, *options)

    def warm_up(self) -> None:
        """Run puts until the daemons have mapped their databases and the files have stopped
        growing.
        """
        self._load("--ops", 30000 + self.keys // 100)

    def measure(self, seconds: float) -> Sample:
        backups = [self.replicas.pid(i) for i in range(1, REPLICAS)]
        before = sum(map(cpu_seconds, backups))
        result = self._load("--seconds", seconds)
        used = (sum(map(cpu_seconds, backups)) - before) / len(backups)
        return Sample(1e6 * used / result["operations"], result["latency_ns"]["p99"] / 1e6,
                      result["throughput"])


def ratio(values: list[float], base: list[float], aim: "float | None") -> str:
    value = statistics.median(values) / statistics.median(base)
    return f"{value:.2f}" + (f" ({'misses' if value > aim else 'meets'} {aim})" if aim else "")


def report(samples: dict[int, list[Sample]]) -> str:
    lines = ["| keys | processor time of a `put` at a backup, µs | ratio | 99th percentile, ms "
             "| ratio | puts per second |", "|---|---|---|---|---|---|"]
    first = next(iter(samples.values()))
    for keys, rounds in samples.items():
        cells = [f"{keys:,}"]
        for column, aim in enumerate(AIMS.get(keys, (None, None))):
            values = [sample[column] for sample in rounds]
            cells += [f"{statistics.median(values):.1f}",
                      ratio(values, [sample[column] for sample in first], aim)]
        cells.append(f"{statistics.median(sample.per_second for sample in rounds):,.0f}")
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, nargs="+", default=[1000, 10**6, 4 * 10**6],
                        metavar="N")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of one round for one size")
    parser.add_argument("--memory", type=Path, default=MEMORY, metavar="DIR")
    options = parser.parse_args()
    needed = REPLICAS * sum(BYTES_PER_KEY * keys + BYTES_PER_REPLICA for keys in options.keys)
    if shutil.disk_usage(options.memory).free < needed:
        sys.exit(f"{options.memory} needs {needed >> 20} MiB of free space: see --keys, --memory")
    with ExitStack() as cleanup:
        clusters = [Cluster(cleanup, options.memory, keys) for keys in options.keys]
        for cluster in clusters:
            cluster.warm_up()
        rounds = [[cluster.measure(options.seconds) for cluster in clusters]
                  for _ in range(options.rounds)]
    table = report({keys: [each[i] for each in rounds] for i, keys in enumerate(options.keys)})
    (BUILD / "bench").mkdir(exist_ok=True)
    (BUILD / "bench/keys.md").write_text(table + "\n")
    print(table)


if __name__ == "__main__":
    try:
        main()
    except Failed as failure:
        sys.exit(str(failure))
