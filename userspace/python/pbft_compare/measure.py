# SPDX-License-Identifier: GPL-2.0
"""The rounds, in each of which both clusters get every load."""
from statistics import mean

from .cluster import Cluster
from .machines import RESERVE, Machines, free_bytes
from .messages import Failure, progress
from .options import WORKLOADS
from .processors import USER_HZ, Sample
from .results import Load, Results, Run

PROBES = 3              # of the round trip in each round; the fastest counts
FEW_OPERATIONS = 100    # of a client; below this, its first is more than a percent
FEW_TICKS = 10          # of processor time; below this, rounding may exceed a tenth
MUCH_BUSY = 0.2         # processors in use without load
SATURATED = 0.9         # of a processor, for the one thread of pbft-bench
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
        if options.rounds == 1:
            results.note("One round gives no ranges, so any difference may be chance.")

    def probe(self, cluster: Cluster) -> None:
        """A replica reports its last flushes, so let those be of single writes."""
        cluster.bench(1, "-w put --ops 8")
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

    def run(self, cluster: Cluster, load: Load) -> None:
        ops, seconds, note = self.options.ops, self.options.seconds, self.results.note
        length = f"--ops {ops}" if ops else f"--seconds {round(seconds * 1000)}ms"
        first = list(map(Sample.parse, self.links.each(self.counted, "processors")))
        bench = cluster.bench(load.clients, f"{WORKLOADS[load.workload][1]} {length}",
                              ops * self.options.timeout if ops else seconds)
        last = list(map(Sample.parse, self.links.each(self.counted, "processors")))
        busy = mean(map(Sample.busy_since, last, first))
        # When the time is up, each client has one more operation under way.
        served = bench["operations"] + (0 if ops else load.clients)
        self.results.runs[load][cluster.kind].append(Run(
            bench["latency_ns"]["p50"] / 1000, bench["latency_ns"]["p99"] / 1000,
            float(bench["throughput"]), busy * 1e6 / served,
            [(bound / 1000, int(count)) for bound, count in bench["histogram_ns"]]))
        if bench["operations"] < FEW_OPERATIONS * load.clients:
            note(f"In some runs a client had fewer than {FEW_OPERATIONS} operations, so its first "
                 "one may decide the 99th percentile. Make the runs longer.")
        if busy * USER_HZ < FEW_TICKS:
            note("Some runs took too little processor time to measure it within a tenth. Make the "
                 "runs longer.")
        elif mean(b.stolen - a.stolen for a, b in zip(first, last)) > MUCH_STOLEN * busy:
            note("In some runs the hypervisor withheld over a tenth of the processor time, which "
                 "counts as used.")
        if bench["client_cpu_seconds"] > SATURATED * bench["seconds"]:
            note(f'The clients used a whole processor for "{load}", and may be its limit.')
        if bench["view"]:
            note(f"The {cluster.kind} cluster has changed its primary.")


def measure(machines: Machines, clusters: list[Cluster]) -> Results:
    options, measurement = machines.options, Measurement(machines)
    loads = [Load(name, clients) for name in options.workloads for clients in options.clients]
    measurement.describe()
    done, total = 0, options.rounds * len(loads) * len(clusters)
    for number in range(options.rounds):
        # Neither kind always runs in the wake of the other's checkpoint.
        order = clusters[::-1] if number % 2 else clusters
        for cluster in order:
            measurement.probe(cluster)
        for load in loads:
            for cluster in order:
                done += 1
                progress(f"run {done} of {total}: {load}, {cluster.kind}")
                measurement.check_space()
                measurement.run(cluster, load)
    for cluster in clusters:
        cluster.health()
    return measurement.results
