# SPDX-License-Identifier: GPL-2.0
"""A cluster with the features of a plan, set up and administered with pbftctl."""
import json
import random
import shutil
import subprocess
from pathlib import Path
from typing import Any, NamedTuple, Optional

from .common import HELPERS, PORT, PROGRAMS, Failure
from .machine import Machine
from .network import Network
from .plan import INIT, Plan

CONF = "cluster.conf"
ADMIN_CLIENT = 100      # client id of pbftctl; the workloads use the following ids
JOB_CLIENT = 107        # the client whose key short-lived processes share
FAULTY_CLIENT = 108     # the client whose key faulty-client has
TENANT_CLIENT = 120     # the client that has a role
BUNDLES = Path("cluster")       # the directory of pbftctl init
SAVED_CONF = "saved.conf"     # the file of the cluster whose snapshot is restored
CLOCK_SKEW = 60
# The timeouts for a VM, which may be emulated.
SLOW = {"Timeout": "2s", "TimeoutMax": "20s", "StatusInterval": "400ms", "Heartbeat": "1s"}
# Values of --map-size in KiB for a full store; 1024 is the minimum.
FULL_SIZES = (1024, 1280, 1536)


class Members(NamedTuple):
    epoch: int
    faults: int
    voters: list[Machine]       # indexed by replica id; the standbys have the following ids
    standbys: list[Machine]
    weights: dict[Machine, int]

    def tolerates(self, failed: set[Machine]) -> bool:
        return sum(self.weights[m] for m in failed if m in self.voters) <= self.faults


def output_of(*arguments: str, programs: Path = PROGRAMS) -> str:
    """Run a command of pbftctl that needs no answer from the cluster."""
    done = subprocess.run([programs / "pbftctl", *arguments], capture_output=True, text=True,
                          errors="replace", check=False)
    if done.returncode:
        raise Failure(f"pbftctl {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout


class Cluster:
    """The machines, keys and cluster file of one run, with all files in the current directory."""

    def __init__(self, plan: Plan, old_release: Optional[Path], kernel: bool) -> None:
        self.plan = plan
        self._slow = kernel
        self._clock_offset = 0
        self.time_lead = 0      # the most that all clocks have ever been ahead, in seconds
        rng = plan.random("cluster")
        voters = len(plan.weights)
        self.machines = [Machine(i, plan.random(f"machine {i}"))
                         for i in range(voters + ("administrators" in plan and INIT not in plan))]
        self.ended: set[Machine] = set()        # the machines of clusters before a restore
        self.network = Network(self.machines)
        self.old_release = old_release
        self.mixed = "old-release" in plan and old_release is not None
        self.upgrades = "upgrade" in plan and old_release is not None
        first = old_release if old_release and (self.mixed or self.upgrades) else PROGRAMS
        if kernel:
            for machine in rng.sample(self.machines, rng.randint(voters - 1, len(self.machines))):
                machine.in_kernel = True
        self.map_size = rng.choice(FULL_SIZES[:2]) if "full-store" in plan else 64 << 10
        if INIT in plan:
            self._found(first)
        else:
            for machine in self.machines:
                self.choose_options(machine, rng)
            for machine in self.machines[:voters]:
                machine.programs = first
            self._configure(self.machines[:voters], rng, slow=kernel)
        settings = json.loads(output_of("check", CONF, "--json"))
        self.timeout: float = settings["timeout"] / 10**9
        self.members = Members(1, settings["faults"], self.machines[:voters], [],
                               dict(zip(self.machines, plan.weights)))

    def _init(self, machines: list[Machine], programs: Path, *options: str) -> None:
        output_of("init", *(machine.address for machine in machines), *options,
                  *(f"--set={key}={value}" for key, value in SLOW.items() if self._slow),
                  programs=programs)
        shutil.copy(BUNDLES / CONF, CONF)
        shutil.copy(BUNDLES / "admin.key", "admin.key")

    def _found(self, programs: Path) -> None:
        """Set the cluster up as users do. All its clients share the key that init makes."""
        self._init(self.machines, programs)
        for machine in self.machines:
            machine.programs = programs
            machine.join(self.bundle(machine))
        Path("keys").mkdir()
        self._share_client_key()

    @staticmethod
    def _share_client_key() -> None:
        for client in range(ADMIN_CLIENT, JOB_CLIENT):
            shutil.copy(BUNDLES / "client.key", f"keys/client-{client}.key")

    @staticmethod
    def bundle(machine: Machine) -> Path:
        return BUNDLES / f"{machine.address}.bundle"

    def new_machine(self, like: Machine) -> Machine:
        number = len(self.machines)
        self.machines.append(Machine(number, self.plan.random(f"machine {number}")))
        self.machines[-1].in_kernel = like.in_kernel
        self.machines[-1].injector.clock_offset = self._clock_offset
        return self.machines[-1]

    def step_clocks(self, offset: int) -> None:
        self._clock_offset, self.time_lead = offset, max(offset, self.time_lead)
        for machine in self.machines:
            machine.injector.clock_offset = offset

    def restore(self, snapshot: str, programs: Path, from_etcd: bool) -> None:
        """End this cluster, and start one of new machines from the snapshot, as backup.rst says."""
        old = self.members.voters
        for machine in self.machines:
            machine.retire()
        self.ended.update(self.machines)
        voters = [self.new_machine(like=machine) for machine in old]
        shutil.rmtree(BUNDLES)
        self._init(voters, programs, "--from", snapshot, *([] if from_etcd else ["-c", SAVED_CONF]))
        if from_etcd:       # its snapshot has no clients that could keep their keys
            self._share_client_key()
        for machine in voters:
            machine.programs = programs
            machine.join(self.bundle(machine), "--restore", snapshot)
            machine.start(genesis=True)
        self.members = Members(1, self.members.faults, voters, [], dict.fromkeys(voters, 1))

    def starts(self) -> int:
        return sum(machine.starts for machine in self.machines)

    def _configure(self, voters: list[Machine], rng: random.Random, slow: bool) -> None:
        plan = self.plan
        settings = {"Window": 16, "CheckpointInterval": rng.choice((4, 8)), "Timeout": "300ms",
                    "TimeoutMax": "5s", "StatusInterval": "100ms", "Heartbeat": "200ms",
                    **(SLOW if slow else {}), "ClockSkew": f"{CLOCK_SKEW}s",
                    "BatchBytes": 32768, "InlineMax": 1024,
                    "FaultModel": "crash" if "crash" in plan else "byzantine",
                    "Turn": rng.choice((1, 2)) if "turn" in plan else 0,
                    "ReadOnly": "yes" if "read-only" in plan else "no",
                    "OpenClients": "yes" if "open-clients" in plan else "no"}
        if "encrypt" in plan:
            settings.update({"Encrypt": "yes", "Mac": "hmac(sha256)"})
        else:
            settings.update({"Encrypt": "no", "Mac": "siphash128"})
        if self.mixed:      # the previous release needs this for its cluster version
            settings["StateFormat"] = 2
        output_of("genconf", "--keys", "keys", "--clients", f"{ADMIN_CLIENT}-{FAULTY_CLIENT}",
                  "--replica", ",".join(f"{i}={m.endpoint}" for i, m in enumerate(voters)),
                  "--weights", ",".join(map(str, plan.weights)), "-o", CONF,
                  *(f"--set={key}={value}" for key, value in settings.items()))
        if "administrators" in plan:
            output_of("genkey", "admin.key")
            Path(CONF).write_text(output_of("found", "-c", CONF, "--admin", "admin.key",
                                            *(str(machine.key) for machine in voters)))
        for machine in voters:
            shutil.copy(CONF, machine.conf)

    def choose_options(self, machine: Machine, rng: random.Random) -> None:
        """Choose random options for the machine's next start. None may affect a result."""
        options = ["--map-size", f"{self.map_size}K"]
        for service in "redis", "mvcc":
            if service in self.plan and INIT not in self.plan:
                options += ["--service", service]
        if "program" in self.plan:
            options += ["--service", str(HELPERS / "torture-service.so"),
                        "--service-time", rng.choice(("5min", "10min")),
                        "--service-memory", rng.choice(("256M", "1G"))]
        if "tentative" in self.plan and rng.random() < 0.8:
            options.append("--tentative")
        else:
            options += ["--sync", rng.choice(("checkpoint", "always"))]
        optional = ["--check", "--verbose"] + (
            ["--no-ring", "--no-cache"] if machine.in_kernel
            else ["--no-offload", f"--status={machine}.status"])
        machine.options = options + [option for option in optional if rng.random() < 0.25]

    def set_members(self, answer: dict[str, Any]) -> None:
        """Update self.members from the output of pbftctl members --json."""
        at = {machine.endpoint: machine for machine in self.machines}
        # A machine that returns at its own endpoint stands by at a spare port, where nothing runs.
        listed = sorted((m for m in answer["members"] if m["endpoint"].endswith(f":{PORT}")),
                        key=lambda member: int(member["id"]))
        # A voter that its peers have reported has the role "missing", but still counts as a voter.
        self.members = Members(answer["epoch"], answer["faults"],
                               [at[m["endpoint"]] for m in listed if m["role"] != "standby"],
                               [at[m["endpoint"]] for m in listed if m["role"] == "standby"],
                               {at[m["endpoint"]]: m.get("weight", 1) for m in listed})
