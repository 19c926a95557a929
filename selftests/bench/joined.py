# SPDX-License-Identifier: GPL-2.0
"""A cluster on this host as users get it, from pbftctl init and join, and its etcd gateway."""
import json
import mmap
import os
import shlex
import shutil
import socket
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from local import BUILD, Failed, Result, Servers, free_ports, run

FIRST_CLIENT = 100


class Joined(Servers):
    """Machine I has the directory mI and the log log-I. Four are set up, but not yet started."""

    def __init__(self, stack: ExitStack, parent: Path, init: Sequence[str] = (),
                 programs: Path = BUILD / "bin", kernel: bool = False, retain: str = "",
                 host: str = "127.0.0.1") -> None:
        super().__init__(stack, parent)
        self.programs, self.kernel, self.host = programs, kernel, host
        self.conf = self.dir / "cluster/cluster.conf"
        # The last port is for a fifth machine.
        *self.ports, port = free_ports(6, socket.SOCK_STREAM)
        self.endpoint = f"127.0.0.1:{port}"
        init = [*init, f"--set=Retain={retain}"] if retain else init
        self.daemon: Callable[[int], Path] = lambda i: programs / "pbftd"
        self.options: Callable[[int], list[str]] = lambda i: []
        self.environment: Callable[[int], dict[str, str]] = lambda i: {}
        self.enter: Sequence[str] = ()      # a command that runs the daemons, such as nsenter
        self._commands: dict[int, list[str]] = {}
        self.pbftctl("init", *map(self.machine, range(4)), *init)
        shutil.copy(self.dir / "cluster/client.key", self.key(FIRST_CLIENT))
        for i in range(4):
            self.join(i)

    def pbftctl(self, *arguments: object) -> str:
        return run([self.programs / "pbftctl", *arguments], cwd=self.dir)

    def machine(self, i: int) -> str:
        return f"{self.host}:{self.ports[i]}"

    def key(self, client: int) -> Path:
        return self.dir / f"client-{client}.key"

    def db(self, i: int) -> Path:
        return self.dir / f"m{i}/m{i}/db"

    def name(self, i: int) -> str:
        """Return what pbftctl calls the replica of machine @i."""
        return f"m{i}" if self.kernel else str(self.db(i))

    def pid(self, i: int) -> int:
        return self.processes[f"log-{i}"].pid

    def join(self, i: int) -> None:
        self._commands[i] = shlex.split(self.pbftctl(
            "join", f"cluster/{self.host}_{self.ports[i]}.bundle", "--dir", self.dir / f"m{i}",
            "--name", f"m{i}", *([] if self.kernel else ["--userspace"])))[1:]

    def start(self, i: int) -> None:
        words = self._commands[i]
        self.spawn(f"log-{i}", *self.enter, self.daemon(i), *words, *self.options(i),
                   env={**os.environ, **self.environment(i)})

    def start_all(self) -> None:
        for i in range(4):
            self.start(i)
        for i in range(4):
            self.wait_logged(f"log-{i}", "ready")
            self.wait_logged(f"log-{i}", "cluster version is now")

    def start_gateway(self, environment: "dict[str, str] | None" = None) -> None:
        if "gateway" not in self.processes:
            self.pbftctl("join", "cluster/clients.bundle", "--dir", "app")
        self.spawn("gateway", self.programs / "pbft-etcd", "-c", self.dir / "app/cluster.conf",
                   "-k", self.dir / "app/client.key", "-l", self.endpoint,
                   env={**os.environ, **(environment or {})})
        self.wait_logged("gateway", "listening")

    def change(self, *steps: object) -> None:
        (self.dir / "change").write_text(self.pbftctl("change", "-c", self.conf, *steps))
        self.pbftctl("sign", "change", "-c", self.conf, "-k", "cluster/admin.key")
        self.pbftctl("submit", "change", "-c", self.conf, "-k", self.key(FIRST_CLIENT))

    def add_clients(self, count: int) -> None:
        """Register further clients, until there are @count."""
        steps: list[object] = []
        for client in range(FIRST_CLIENT + 1, FIRST_CLIENT + count):
            self.pbftctl("genkey", self.key(client))
            steps += ["client", client, self.pbftctl("pubkey", self.key(client)).strip()]
        self.change(*steps)
        for i in range(4):
            self.wait_logged(f"log-{i}", f"{count} clients")

    def status(self, i: int) -> dict[str, Any]:
        return dict(json.loads(self.pbftctl("show", self.name(i), "--json"))[0])

    def bench(self, clients: int, *options: object) -> list[object]:
        """Return the command of pbft-bench for the first clients."""
        return [self.programs / "pbft-bench", "-c", self.conf, "--keys", self.dir, "--clients",
                f"{FIRST_CLIENT}-{FIRST_CLIENT + clients - 1}", *options]

    def load(self, work: str, clients: int, *options: object) -> Result:
        return dict(json.loads(run(self.bench(clients, "--json", "-", "-w", work, *options))))

    def written(self, i: int) -> int:
        """Return the bytes that a daemon has passed to write(). Datagrams do not count."""
        return int(Path(f"/proc/{self.pid(i)}/io").read_text().partition("wchar:")[2].split()[0])

    def kill(self, i: int) -> None:
        self.processes[f"log-{i}"].kill()
        self.processes[f"log-{i}"].wait()

    def reboot(self, i: int) -> None:
        """Make a killed machine look as after a power cut: its database was last used before the
        present boot, and is not in the page cache.
        """
        boot = Path("/proc/sys/kernel/random/boot_id").read_bytes().strip()
        with open(self.db(i) / "data.mdb", "r+b") as file:
            with mmap.mmap(file.fileno(), 0) as data:
                if (at := data.find(boot)) < 0:
                    raise Failed(f"the database of machine {i} does not name this boot")
                while at >= 0:
                    data[at] = ord("x")
                    at = data.find(boot, at + 1)
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def started(stack: ExitStack, parent: Path, clients: int = 1) -> Joined:
    cluster = Joined(stack, parent)
    cluster.start_all()
    if clients > 1:
        cluster.add_clients(clients)
    return cluster


def go_program(source: Path) -> Path:
    """Compile a program that uses Debian's Go client of etcd, and return its path."""
    program = BUILD / "etcd-go" / source.stem
    program.parent.mkdir(exist_ok=True)
    run(["go", "build", "-o", program, source],
        env={**os.environ, "GO111MODULE": "off", "CGO_ENABLED": "0",
             "GOPATH": "/usr/share/gocode", "GOCACHE": str(program.parent / "cache")})
    return program
