# SPDX-License-Identifier: GPL-2.0
"""What a comparison has measured. The names of the fields are those of the saved data."""
from typing import NamedTuple, Optional

from .workloads import workload

KINDS = KERNEL, USERSPACE = "kernel", "userspace"


class Load(NamedTuple):
    workload: str
    clients: int
    rate: int = 0       # operations a second; 0: each client waits only for its results

    def __str__(self) -> str:
        clients = f"{self.clients} client{'s' * (self.clients > 1)}"
        rate = f"{self.rate} a second"
        return f"{workload(self.workload).title}, {rate if self.rate else clients}"


class Setting(NamedTuple):
    release: str = ""               # of pbft-compare
    started: str = ""
    rounds: int = 0
    seconds: float = 0              # of a run, unless it has @ops
    ops: int = 0
    warmup_seconds: float = 0
    spin_us: int = 0
    journal_bytes: int = 0
    client_machine: str = ""
    client_processes: int = 0       # at most
    set: list[str] = []             # what the user has changed in @cluster
    cluster: dict[str, str] = {}    # the section [Cluster] of both cluster files


class Host(NamedTuple):
    name: str
    address: str                    # empty if it runs only clients
    processors: int
    busy_without_load: float
    directory: str
    # The request "describe" of agent.sh gives the rest.
    release: str = ""
    module: str = ""
    linux: str = ""
    system: str = ""
    processor: str = ""
    processor_features: str = ""
    memory: str = ""
    file_system: str = ""
    disk: str = ""


class Probe(NamedTuple):
    round: int
    kind: str
    machine: str
    round_trip_us: float
    flush_us: float


class Run(NamedTuple):
    round: int
    kind: str
    workload: str
    clients: int
    rate: int
    request_bytes: int
    reply_bytes: int
    operations: int
    seconds: float
    throughput: float
    mean_us: float
    p50_us: float
    p90_us: float
    p99_us: float
    p999_us: float
    processor_us: Optional[float]   # of a machine for one operation, in the loads with a rate
    retransmits: int
    view: int
    histogram_us: list[tuple[float, int]]   # the upper bound and the count of each bucket

    @property
    def load(self) -> Load:
        return Load(self.workload, self.clients, self.rate)


class Results(NamedTuple):
    """The lists grow during a comparison, and can be reported at any time."""
    setting: Setting
    machines: list[Host]
    notes: list[str]                # on what limits the figures
    probes: list[Probe]
    runs: list[Run]
    complete: bool = False

    def note(self, text: str) -> None:
        if text not in self.notes:
            self.notes.append(text)

    def paired(self) -> dict[Load, dict[str, list[Run]]]:
        """Return the runs of each load and kind, of the rounds in which both kinds have run it."""
        rounds: dict[tuple[Load, int], dict[str, Run]] = {}
        for run in self.runs:
            rounds.setdefault((run.load, run.round), {})[run.kind] = run
        loads: dict[Load, dict[str, list[Run]]] = {}
        for (load, _), pair in rounds.items():
            for kind in KINDS if len(pair) == len(KINDS) else ():
                loads.setdefault(load, {}).setdefault(kind, []).append(pair[kind])
        return loads
