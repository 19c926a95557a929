# SPDX-License-Identifier: GPL-2.0
"""The rounds, in each of which both clusters get every load."""
import time
from itertools import count
from statistics import mean
from typing import Iterator

from .bench import Demand, Outcome
from .cluster import Cluster
from .machines import RESERVE, Machines, free_bytes
from .messages import Failure, progress
from .processors import USER_HZ, Sample
from .remote import Link
from .results import Host, Load, Probe, Results, Run, Setting
from .workloads import Workload, workload

WARMUP = 0.1            # of a run's length, before it
PROBES = 3              # of the round trip in each round; the fastest counts
FEW_OPERATIONS = 100    # of a client; below this, its first is more than a percent
FEW_TICKS = 10          # of processor time; below this, rounding may exceed a tenth
MUCH_BUSY = 0.2         # processors in use without load
SATURATED = 0.9         # of a processor, for the one thread of a pbft-bench
KEPT_RATE = 0.9         # of a fixed rate; below this, a cluster has not kept up
MUCH_STOLEN = 0.1       # of the processor time


class Measurement:
    def __init__(self, machines: Machines, results: Results) -> None:
        self.machines, self.links, self.options = machines, machines.links, machines.options
        self.results = results
        self.round = 0
        self.replicas = [m.link for m in machines.replicas]
        # The clients' work cannot be told from that of a replica on their machine.
        self.counted = [x for x in self.replicas if x is not machines.client.link]
        self._free = list(map(free_bytes, self.links.each(self.replicas, "disk", ".")))
        self._growth = 0

    def _sample(self, links: list[Link]) -> list[Sample]:
        return list(map(Sample.parse, self.links.each(links, "processors")))

    def describe(self) -> None:
        results, links = self.results, [m.link for m in self.machines.all]
        results.notes.extend(self.machines.notes)
        first = self._sample(links)
        self.links.pause(1)
        last = self._sample(links)
        addresses = {m.link: m.address for m in self.machines.replicas}
        for m, before, after, answer in zip(self.machines.all, first, last,
                                            self.links.each(links, "describe")):
            busy = after.busy_since(before) / (after.clock - before.clock)
            facts = {name: " ".join(value.split())
                     for name, _, value in (line.partition("=") for line in answer.splitlines())
                     if name in Host._field_defaults}
            results.machines.append(Host(m.link.name, addresses.get(m.link, ""), after.online,
                                         round(busy, 3), m.parent, **facts))
            if busy > MUCH_BUSY and m.link in addresses:
                results.note("Some machines are busy without load, which counts as processor time.")

    def probe(self, cluster: Cluster) -> None:
        """A replica reports its last flushes, so let those be of single writes."""
        cluster.bench(Demand(1, "-w put", 8))
        for link, *reports in zip(self.replicas, *(cluster.health() for _ in range(PROBES))):
            self.results.probes.append(Probe(
                self.round, cluster.kind, link.name,
                min(report["delay"] for report in reports) / 1000, reports[0]["flush"] / 1000))

    def check_space(self) -> None:
        """The stores keep their history, and must not fill a disk that a real cluster shares."""
        free = list(map(free_bytes, self.links.each(self.replicas, "disk", ".")))
        self._growth = max(self._growth, *(a - b for a, b in zip(self._free, free)))
        self._free = free
        for m, left in zip(self.machines.replicas, free):
            if left < RESERVE + 2 * self._growth:
                raise Failure(f"{m.link.name}: {m.parent} has only {left >> 20} MiB left: measure "
                              "less, or choose another directory with --dir")

    def at_fixed_rates(self, load: Load) -> list[Load]:
        """A faster cluster has larger batches and fewer wake-ups, so give both the same rates."""
        slower = min(runs[0].throughput for runs in self.results.paired()[load].values())
        return [load._replace(rate=x) for x in sorted({x.of(slower) for x in self.options.rate})]

    def loads(self, work: Workload) -> Iterator[Load]:
        """The rates depend on the results of the loads before them."""
        yield from (Load(work.name, clients) for clients in self.options.clients)
        yield from self.at_fixed_rates(Load(work.name, max(self.options.clients)))

    def _processor_time(self, first: list[Sample], operations: float) -> float:
        """Return a machine's microseconds for each operation since the samples @first."""
        last, note = self._sample(self.counted), self.results.note
        busy = mean(map(Sample.busy_since, last, first))
        if busy * USER_HZ < FEW_TICKS:
            note("Some runs took too little processor time to measure it within a tenth. Make the "
                 "runs longer.")
        elif mean(b.stolen - a.stolen for a, b in zip(first, last)) > MUCH_STOLEN * busy:
            note("In some runs the hypervisor withheld over a tenth of the processor time, which "
                 "counts as used.")
        return round(busy * 1e6 / max(1, operations), 3)

    def _note_limits(self, kind: str, load: Load, outcome: Outcome) -> None:
        note = self.results.note
        if outcome.view:
            note(f"The {kind} cluster has changed its primary.")
        if not self.results.setting.warmup_seconds and (
                outcome.operations < FEW_OPERATIONS * load.clients):
            note(f"In some runs a client had fewer than {FEW_OPERATIONS} operations, so its first "
                 "one may decide the 99th percentile. Make the runs longer.")
        if outcome.operations < FEW_OPERATIONS:
            note(f"Some runs had fewer than {FEW_OPERATIONS} operations, so their 99th percentile "
                 "is their slowest. Make the runs longer.")
        if outcome.busiest > SATURATED:
            note(f'Some clients used a whole processor for "{load}", and may be its limit.')
        if outcome.throughput < KEPT_RATE * load.rate:
            note(f'The {kind} cluster has fallen behind "{load}", so that latency grows with the '
                 "length of the run.")

    def run(self, cluster: Cluster, load: Load) -> None:
        setting, work = self.results.setting, workload(load.workload)
        # A lone operation that fell into the warm-up would leave nothing to measure.
        warmup = 0 if 0 < load.rate * setting.warmup_seconds < 1 else setting.warmup_seconds
        first = self._sample(self.counted) if load.rate else []
        outcome = cluster.bench(Demand(load.clients, work.options, setting.ops, setting.seconds,
                                       load.rate, warmup))
        # The samples include the warm-up, whose operations pbft-bench does not count.
        processor = self._processor_time(
            first, outcome.operations + outcome.throughput * warmup) if load.rate else None
        self.results.runs.append(Run(
            self.round, cluster.kind, *load, work.request, work.reply, outcome.operations,
            outcome.seconds, round(outcome.throughput, 3), round(outcome.mean, 3),
            outcome.latency(0.5), outcome.latency(0.9), outcome.latency(0.99),
            outcome.latency(0.999), processor, outcome.retransmits, outcome.view,
            outcome.histogram))
        self._note_limits(cluster.kind, load, outcome)


def setting_of(machines: Machines, cluster: Cluster, release: str) -> Setting:
    options = machines.options
    seconds = 0 if options.ops else options.seconds
    return Setting(release, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), options.rounds,
                   seconds, options.ops or 0, round(WARMUP * seconds, 3), options.spin,
                   options.journal_size, options.client, machines.processes, options.set,
                   cluster.settings())


def measure(machines: Machines, clusters: list[Cluster], release: str) -> Iterator[Results]:
    """Yield the results so far, whenever both kinds have run a load."""
    options = machines.options
    results = Results(setting_of(machines, clusters[0], release), [], [], [], [])
    measurement = Measurement(machines, results)
    total = (options.rounds * len(options.workloads) * (len(options.clients) + len(options.rate)) *
             len(clusters))
    numbers = count(1)
    measurement.describe()
    for number in range(1, options.rounds + 1):
        measurement.round = number
        # Neither kind always runs in the wake of the other's checkpoint.
        order = clusters if number % 2 else clusters[::-1]
        for cluster in order:
            measurement.probe(cluster)
        for work in options.workloads:
            for cluster in order if work.before else ():
                cluster.bench(Demand(1, work.before, 1))
            for load in measurement.loads(work):
                for cluster in order:
                    progress(f"run {next(numbers)} of {total}: {load}, {cluster.kind}")
                    measurement.check_space()
                    measurement.run(cluster, load)
                yield results
    for cluster in clusters:
        cluster.health()
    yield results._replace(complete=True)
