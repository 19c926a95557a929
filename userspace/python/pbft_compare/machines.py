# SPDX-License-Identifier: GPL-2.0
"""The machines: what they are, whether they can take part, and their temporary directories."""
import ipaddress
from typing import Callable, NamedTuple

from .messages import Failure, say
from .options import Options, is_address
from .remote import Link, Links, command

RESERVE = 64 << 20      # bytes of a disk that a comparison leaves free
PROCESSES_MIN, PROCESSES_MAX = 2, 8     # of pbft-bench; between these, one for each processor


class Machine(NamedTuple):
    link: Link
    address: str
    boot: str       # the same on machines that share a kernel
    instance: str   # a name for its kernel replica
    processors: int
    parent: str     # of its temporary directory


def free_bytes(disk: str) -> int:
    """Read the answer to the request "disk"."""
    blocks, size = disk.split()[-2:]
    return int(blocks) * int(size)


def host_name(link: Link) -> str:
    return link.name.rpartition("@")[2]


def is_loopback(address: str) -> bool:
    try:
        return ipaddress.ip_address(address).is_loopback
    except ValueError:
        return address == "localhost"


class Machines:
    def __init__(self, links: Links, options: Options) -> None:
        self.links, self.options = links, options
        self.notes: list[str] = []      # what a reader of the results must know
        given = dict(options.machines)
        self._problems = links.connect({x: options.reach(x) for x in [*given, options.client]})
        self.all = []
        for link, answer in zip(links.all, links.each(links.all, "identify")):
            boot, instance, connection, processors, parent = answer.splitlines()
            # SSH_CONNECTION has the machine's own address, also behind an alias or a cloud's NAT.
            reached = "".join(connection.split()[2:3]).removeprefix("::ffff:")
            address = given.get(link.name) or reached or host_name(link)
            self.all.append(Machine(link, address, boot, instance, int(processors),
                                    options.dir or parent))
        self.replicas = [m for m in self.all if m.link.name in given]
        # ssh reaches the machine on which we run at a loopback address, such as Debian's 127.0.1.1.
        if self._has_network():
            self.replicas = [m._replace(address=given[m.link.name] or host_name(m.link))
                             if is_loopback(m.address) else m for m in self.replicas]

    def _has_network(self) -> bool:
        return not all(is_loopback(m.address) for m in self.replicas)

    @property
    def processes(self) -> int:
        """The most processes that run clients."""
        return min(max(self.client.processors, PROCESSES_MIN), PROCESSES_MAX)

    @property
    def client(self) -> Machine:
        return next(m for m in self.all if m.link.name == self.options.client)

    def _ask(self, machines: list[Machine], request: Callable[[Machine], str]) -> dict[Link, str]:
        outputs, problems = self.links.attempt({m.link: request(m) for m in machines})
        self._problems += problems
        return outputs

    def check(self) -> None:
        """Report all problems of all machines at once, and change nothing."""
        port = self.options.port
        releases = self._ask(self.all, lambda m: "check_programs")
        if len(set(releases.values())) > 1:
            self._problems.append("the machines have different releases: " + ", ".join(
                f"{link.name} has {release.strip()}" for link, release in releases.items()))
        self._ask([m for m in self.replicas if m.link in releases], lambda m: "check_module")
        self._ask(self.replicas, lambda m: command("check_ports", port, port + 1))
        self._check_addresses()
        self._check_disks()
        if self._problems:
            raise Failure(*self._problems, "no machine has been changed")
        if len({m.boot for m in self.all}) < len(self.all):
            self.notes.append("Some machines share a kernel, so each one's processor time includes "
                              "the others'.")

    def _check_addresses(self) -> None:
        owners: dict[str, str] = {}
        for m in self.replicas:
            if not is_address(m.address):
                problem = "is no address that a replica can have"
            elif is_loopback(m.address) and self._has_network():
                problem = "is a loopback address, which the other machines cannot reach"
            elif owners.setdefault(m.address, m.link.name) != m.link.name:
                problem = f"is also the address of {owners[m.address]}"
            else:
                continue
            self._problems.append(f"{m.link.name}: {m.address} {problem}: name the machine as "
                                  "MACHINE=ADDRESS")
        self._ask(self.all, lambda m: command("check_addresses", self.options.port, *owners))

    def _check_disks(self) -> None:
        disks = self._ask(self.all, lambda m: command("disk", m.parent))
        needed = 2 * (self.options.journal_size + RESERVE)
        for m in (m for m in self.replicas if m.link in disks):
            if (free := free_bytes(disks[m.link])) < needed:
                self._problems.append(f"{m.link.name}: {m.parent} has {free >> 20} MiB free, and "
                                      f"needs {needed >> 20}: see --dir and --journal-size")
            if disks[m.link].startswith(("tmpfs", "ramfs")):
                self.notes.append(f"{m.parent} on {m.link.name} is in memory, so its flushes take "
                                  "no time.")

    def remove_leftovers(self) -> None:
        removed = self._ask(self.all, lambda m: f"{command('disk', m.parent)} >/dev/null && "
                            + command("remove_leftovers", m.parent))
        for link, paths in removed.items():
            for path in paths.splitlines():
                say(f"{link.name}: removed {path}, which an earlier comparison had left")
        if self._problems:
            raise Failure(*self._problems)

    def make_homes(self) -> None:
        """Make the directories in which all later commands run."""
        for m in self.all:
            m.link.changed = True
        self.links.run({m.link: command("make_home", m.parent) for m in self.all})
