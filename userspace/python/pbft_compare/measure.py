# SPDX-License-Identifier: GPL-2.0
"""The rounds, in each of which both clusters get every load."""
from itertools import count
from statistics import mean
from typing import Callable

from .bench import Demand, Outcome
from .cluster import Cluster
from .machines import RESERVE, Machines, free_bytes
from .messages import Failure, progress
from .options import WORKLOADS
from .processors import USER_HZ, Sample
from .results import Load, Results, Run

PROBES = 3              # of the round trip in each round; the fastest counts
FEW_OPERATIONS = 100    # of a client; below this, its first is more than a percent
FEW_ROUNDS = 4
FEW_TICKS = 10          # of processor time; below this, rounding may exceed a tenth
MUCH_BUSY = 0.2         # processors in use without load
SATURATED = 0.9         # of a processor, for the one thread of a pbft-bench
KEPT_RATE = 0.9         # of a fixed rate; below this, a cluster has not kept up
MUCH_STOLEN = 0.1       # of the processor time


class Measurement:
    def __init__(self, machines: Machines) -> None:
        self.machines, self.links, self.options = machines, machines.links, machines.options
        self.results = Results()
        self.replicas = [m.link for m in machines.replicas]
        # The clients' work cannot be told from that of a replica on their machine.
        self.counted = [x for x in self.replicas if x is not machines.client.link]
        self._free = list(map(free_bytes, self.links.each(self.replicas, "disk", ".")))
        self._growth = 0

    def describe(self) -> None:
        options, results = self.options, self.results
        length = f"{options.ops} operations" if options.ops else f"{options.seconds:g} s"
        results.setting = [
            f"{len(self.replicas)} replicas, {options.rounds} round{'s' * (options.rounds > 1)} of "
            f"{length}, clients on {options.client}{''.join(', ' + x for x in options.set)}.",
            f"The clients run in up to {self.machines.processes} processes.",
            f"The daemons of both kinds poll for up to {options.spin} us before they sleep."
            if options.spin else "The daemons of both kinds sleep without polling.",
            f"Processor time is the mean of {', '.join(x.name for x in self.counted)}."]
        results.notes += self.machines.notes
        first = map(Sample.parse, self.links.each(self.replicas, "processors"))
        self.links.pause(1)
        last = map(Sample.parse, self.links.each(self.replicas, "processors"))
        for m, before, after in zip(self.machines.replicas, first, last):
            busy = after.busy_since(before) / (after.clock - before.clock)
            results.machines.append([m.link.name, m.address, m.linux, str(after.online),
                                     f"{busy:.2f}"])
            if busy > MUCH_BUSY:
                results.note("Some machines are busy without load, which counts as processor time.")
        if options.rounds < FEW_ROUNDS:
            results.note(f"Fewer than {FEW_ROUNDS} rounds can hardly show a difference.")

    def probe(self, cluster: Cluster) -> None:
        """A replica reports its last flushes, so let those be of single writes."""
        cluster.bench(Demand(1, "-w put", 8))
        for link, *reports in zip(self.replicas, *(cluster.health() for _ in range(PROBES))):
            self.results.round_trips[link.name][cluster.kind].append(
                min(report["delay"] for report in reports) / 1000)
            self.results.flushes[link.name][cluster.kind].append(reports[0]["flush"] / 1000)

    def check_space(self) -> None:
        """The stores keep their history, and must not fill a disk that a real cluster shares."""
        free = list(map(free_bytes, self.links.each(self.replicas, "disk", ".")))
        self._growth = max(self._growth, *(a - b for a, b in zip(self._free, free)))
        self._free = free
        for m, left in zip(self.machines.replicas, free):
            if left < RESERVE + 2 * self._growth:
                raise Failure(f"{m.link.name}: {m.parent} has only {left >> 20} MiB left: measure "
                              "less, or choose another directory with --dir")

    def _bench(self, cluster: Cluster, load: Load) -> Outcome:
        outcome = cluster.bench(Demand(load.clients, WORKLOADS[load.workload][1],
                                       self.options.ops or 0, self.options.seconds, load.rate))
        if outcome.view:
            self.results.note(f"The {cluster.kind} cluster has changed its primary.")
        return outcome

    def run(self, cluster: Cluster, load: Load) -> None:
        outcome, note = self._bench(cluster, load), self.results.note
        self.results.runs[load][cluster.kind].append(Run(
            outcome.latency(0.5), outcome.latency(0.99), outcome.throughput, outcome.histogram))
        if outcome.operations < FEW_OPERATIONS * load.clients:
            note(f"In some runs a client had fewer than {FEW_OPERATIONS} operations, so its first "
                 "one may decide the 99th percentile. Make the runs longer.")
        if outcome.busiest > SATURATED:
            note(f'Some clients used a whole processor for "{load}", and may be its limit.')

    def at_fixed_rate(self, load: Load) -> Load:
        """A faster cluster has larger batches and fewer wake-ups, so give both the same rate."""
        slower = min(runs[0].throughput for runs in self.results.runs[load].values())
        return load._replace(rate=self.options.rate or max(1, int(float(f"{slower / 2:.2g}"))))

    def run_at_rate(self, cluster: Cluster, load: Load) -> None:
        first = list(map(Sample.parse, self.links.each(self.counted, "processors")))
        outcome, note = self._bench(cluster, load), self.results.note
        last = list(map(Sample.parse, self.links.each(self.counted, "processors")))
        busy = mean(map(Sample.busy_since, last, first))
        self.results.processor[load][cluster.kind].append(busy * 1e6 / max(1, outcome.operations))
        if outcome.throughput < KEPT_RATE * load.rate:
            note(f'The {cluster.kind} cluster has fallen behind "{load}". Choose a lower --rate.')
        if busy * USER_HZ < FEW_TICKS:
            note("Some runs took too little processor time to measure it within a tenth. Make the "
                 "runs longer.")
        elif mean(b.stolen - a.stolen for a, b in zip(first, last)) > MUCH_STOLEN * busy:
            note("In some runs the hypervisor withheld over a tenth of the processor time, which "
                 "counts as used.")


def measure(machines: Machines, clusters: list[Cluster]) -> Results:
    options, measurement = machines.options, Measurement(machines)
    total = options.rounds * len(options.workloads) * (len(options.clients) + 1) * len(clusters)
    numbers = count(1)

    def on_each(order: list[Cluster], load: Load, run: Callable[[Cluster, Load], None]) -> None:
        for cluster in order:
            progress(f"run {next(numbers)} of {total}: {load}, {cluster.kind}")
            measurement.check_space()
            run(cluster, load)

    measurement.describe()
    for number in range(options.rounds):
        # Neither kind always runs in the wake of the other's checkpoint.
        order = clusters[::-1] if number % 2 else clusters
        for cluster in order:
            measurement.probe(cluster)
        for name in options.workloads:
            for clients in options.clients:
                on_each(order, Load(name, clients), measurement.run)
            on_each(order, measurement.at_fixed_rate(Load(name, max(options.clients))),
                    measurement.run_at_rate)
    for cluster in clusters:
        cluster.health()
    return measurement.results
