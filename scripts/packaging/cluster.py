#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""cluster.py IMAGE: test a cluster's life cycle on four VMs with the Debian packages installed.

test.sh runs this script. It sets up the machines by the manual's quick start, restarts them in turn
under load, and saves a snapshot. Then it destroys three machines, and restores the snapshot at new
addresses. Finally the machines found another cluster from cards. Prints unnumbered TAP.
"""
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "scripts/vm"))
from vmlib import disk, hang, qemu, splat                 # noqa: E402
from vmlib.common import helper, spawn              # noqa: E402
from vmlib.kernel import Kernel                     # noqa: E402

# The last byte of each machine's IP address. m1 to m4 form the first cluster, and n1 to n4 the one
# that is restored from its snapshot. The VM m1 survives, and takes the address of n1.
HOSTS = {"m1": 1, "m2": 2, "m3": 3, "m4": 4, "n1": 11, "n2": 12, "n3": 13, "n4": 14}
USERSPACE = ("m3", "m4", "n3", "n4")
# The cluster's Timeout in seconds. A restart may delay a client by at most a tenth of Timeout, and
# that bound must be generous because the emulated machines share few processors. The small Window
# keeps the replay of the journals short.
TIMEOUT = 60
SETTINGS = f"--set Timeout={TIMEOUT}s --set Window=32 --set CheckpointInterval=16"
WAIT_MAX = 900


class Failure(Exception):
    pass


class Machine:
    """A VM that boots the disk image. Its writes to the disk are discarded when it is destroyed."""

    def __init__(self, name: str, image: str, kernel: Kernel) -> None:
        self.name = name
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(f"{name}.agent")
            listener.listen()
            listener.settimeout(WAIT_MAX)
            self._process = spawn(qemu.command(
                kernel, initrd="initrd", console=f"{name}.console", mem=768,
                accel=qemu.choose_accel(kernel),
                append=f"vm.init=/sbin/init net.ifnames=0 address=10.0.0.{HOSTS[name]}",
                extra=["-action", "reboot=reset",
                       "-drive", f"file={image},if=virtio,format=raw,snapshot=on",
                       "-chardev", f"socket,id=agent,path={name}.agent",
                       "-device", "virtio-serial-pci",
                       "-device", "virtserialport,chardev=agent,name=agent",
                       "-netdev", f"dgram,id=net,local.type=unix,local.path={name}.net,"
                                  f"remote.type=unix,remote.path={name}.sw",
                       "-device", "virtio-net-pci,netdev=net,romfile=,"
                                  f"mac=52:54:00:00:00:{HOSTS[name]:02x}"]),
                stdin=subprocess.DEVNULL)
            self._socket = listener.accept()[0]
        self._socket.settimeout(WAIT_MAX)
        self._answers = self._socket.makefile("r", encoding="utf-8")

    def answer(self, what: str) -> str:
        try:
            status, output = json.loads(self._answers.readline())
        except (OSError, ValueError):
            report = hang.examine(f"{self.name}.console", self.name)
            raise Failure(f"{self.name} does not answer: {what}; {report}") from None
        if status:
            raise Failure(f"{self.name}: {what}: status {status}\n{output}")
        return str(output)

    def send(self, command: str, text: str = "") -> None:
        self._socket.sendall(json.dumps([command, text]).encode() + b"\n")

    def run(self, command: str, text: str = "") -> str:
        self.send(command, text)
        return self.answer(command)

    def fetch(self, source: "Machine", path: str) -> None:
        self.run(f"umask 077; base64 -d >{os.path.basename(path)}", source.run(f"base64 {path}"))

    def destroy(self) -> None:
        self._process.kill()
        self._process.wait()


def quick_start(start: str) -> list[str]:
    """The commands of install.rst that begin with this text, as they reach the first machine."""
    page = (TOP / "Documentation/start/install.rst").read_text().replace("$m", "m1")
    return re.findall(rf"(?m)^    \$ (?:.*ssh \w+ )?({start}[^;\n]*)", page)


class Test:
    def __init__(self, image: str, kernel: Kernel) -> None:
        self.image, self.kernel = image, kernel
        self.machines: dict[str, Machine] = {}
        self.records = "".join(f"key-{i}\t{'%d ' % i * (i % 40)}.\n" for i in range(300))

    @property
    def admin(self) -> Machine:
        return self.machines["m1"]

    def boot(self, *names: str) -> None:
        for name in names:
            self.machines[name] = Machine(name, self.image, self.kernel)
        hosts = "".join(f"10.0.0.{number} {name}\n" for name, number in HOSTS.items())
        for name in names:
            self.machines[name].answer("booting")
            self.machines[name].run("cat >>/etc/hosts", hosts)

    def await_vote(self, machine: Machine, name: str = "r") -> None:
        """Wait until the machine's replica votes, and has executed a batch ordered after this call.
        """
        machine.run(f"until pbftctl wait {name} --active --voting --synced --timeout 10; "
                    "do sleep 1; done")
        seq = json.loads(self.admin.run(f"pbftctl show {name} --json"))[0]["last_exec"]
        machine.run(f"pbftctl wait {name} --seq {seq + 2} --timeout {WAIT_MAX - 60}")

    def set_up(self) -> None:
        self.boot("m1", "m2", "m3", "m4")
        self.admin.run(f"{quick_start('pbftctl init')[0]} {SETTINGS}")
        join, join_client = quick_start("pbftctl join")
        for name, machine in self.machines.items():
            machine.fetch(self.admin, f"cluster/{name}.bundle")
            machine.run(join.replace("m1", name) + " --userspace" * (name in USERSPACE))
        self.admin.run(quick_start("pbftctl invite")[0] + " --timeout 600")
        self.admin.fetch(self.admin, "cluster/app1.bundle")
        self.admin.run(join_client)
        put, get = (line.replace("pbft-kv", "pbft-kv -t 600") for line in quick_start("pbft-kv"))
        self.admin.run(put)
        if self.admin.run(get).strip() != "hello":
            raise Failure("get does not return what put has stored")
        self.admin.run("cat >records && pbft-kv -t 600 load records", self.records)
        for machine in self.machines.values():
            self.await_vote(machine)

    def gateways(self) -> None:
        for name, port in ("one", 2479), ("two", 2579):
            self.admin.run(f"pbftctl invite {name} --client --timeout 600 && "
                           f"pbftctl join cluster/{name}.bundle --client {name}")
            self.admin.run("install -D -m 644 /dev/stdin "
                           f"/etc/systemd/system/pbft-etcd@{name}.service.d/override.conf",
                           f'[Service]\nEnvironment="OPTIONS=-l {port}"\n')
            self.admin.run(f"systemctl daemon-reload && systemctl start pbft-etcd@{name}")
            probe = f"import urllib.request as r; r.urlopen('http://127.0.0.1:{port}/health')"
            self.admin.run(f'until python3 -c "{probe}"; do '
                           f"systemctl is-active pbft-etcd@{name} || exit; sleep 1; done")
        users = self.admin.run("systemctl show -P UID pbft-etcd@one pbft-etcd@two").split()
        self.admin.run("systemctl stop pbft-etcd@one pbft-etcd@two")
        if len(set(users)) != 2:
            raise Failure(f"the gateways run as the users {users}")

    def rolling_restart(self) -> None:
        self.admin.run("systemd-run --unit load -p KillSignal=SIGINT pbft-bench -w mix -r 4 "
                       f"-s 3600 -t {WAIT_MAX} --warmup 0 -H /root/history")
        for machine in self.machines.values():
            self.await_vote(machine)
            machine.run("systemctl restart pbft@r")
            self.await_vote(machine)
        self.admin.run("systemctl stop load")
        times = [line.split()[1:3] for line in self.admin.run("cat history").splitlines()
                 if not line.startswith("#")]
        waits = [(int(end) - int(begin)) / 1e9 for begin, end in times if end != "-"]
        view = json.loads(self.admin.run("pbftctl show r --json"))[0]["view"]
        print(f"# {len(waits)} operations, the slowest took {max(waits, default=0):.2f} s; "
              f"Timeout is {TIMEOUT} s; view {view}")
        if len(waits) < 10 or max(waits) > TIMEOUT / 10 or view < len(self.machines):
            raise Failure("a client has waited too long, or a primary has not handed over")

    def reboot(self) -> None:
        machine = self.machines["m2"]
        machine.run("systemd-run --on-active=1 systemctl reboot")
        machine.answer("rebooting")
        self.await_vote(machine)

    def save(self) -> None:
        self.machines["m2"].run("pbftctl snapshot save r backup && pbftctl compact r")
        self.admin.fetch(self.machines["m2"], "backup")
        self.admin.run("pbftctl snapshot verify backup -c /etc/pbft/cluster.conf --timeout 600")
        self.admin.run("pbft-kv -t 600 put afterwards lost")

    def restore(self) -> None:
        for name in "m2", "m3", "m4":
            self.machines.pop(name).destroy()
        self.admin.run("systemctl disable --now pbft@r && ip address flush dev eth0 && "
                       f"ip address add 10.0.0.{HOSTS['n1']}/24 dev eth0")
        self.boot("n2", "n3", "n4")
        self.admin.run(f"pbftctl init n1 n2 n3 n4 --from backup -o rescued {SETTINGS}")
        for name, machine in self.machines.items():
            name = name.replace("m", "n")
            machine.fetch(self.admin, f"rescued/{name}.bundle")
            if machine is not self.admin:
                machine.fetch(self.admin, "backup")
            machine.run(f"pbftctl join {name}.bundle --restore backup --name s"
                        + " --userspace" * (name in USERSPACE))
        for machine in self.machines.values():
            self.await_vote(machine, "s")

    def find_records(self) -> None:
        self.admin.run("cp rescued/cluster.conf /etc/pbft && pbft-kv -t 600 verify records")
        keys = self.admin.run("pbft-kv -t 600 list").split()
        if "greeting" not in keys or "afterwards" in keys:
            raise Failure("the state is not that of the snapshot")

    def found_from_cards(self) -> None:
        """Each machine is also the workstation of an organisation that has its name."""
        owners = {name.replace("m", "n"): machine for name, machine in self.machines.items()}
        for name, machine in owners.items():
            machine.run("systemctl disable --now pbft@s && rm -rf cluster && "
                        f"pbftctl card {name} {name}")
            self.admin.fetch(machine, f"{name}.card")
        self.admin.run(f"pbftctl init n?.card {SETTINGS}")
        meaning = self.admin.run("pbftctl check founding.conf")
        fingerprint = re.findall(r"fingerprint +(\w{64})", meaning)[0]
        for name, machine in owners.items():
            machine.fetch(self.admin, "founding.conf")
            machine.run(f"pbftctl join founding.conf --fingerprint {fingerprint} && "
                        f"pbftctl join cluster/{name}.bundle --name t"
                        + " --userspace" * (name in USERSPACE))
        for machine in owners.values():
            self.await_vote(machine, "t")
        owners["n2"].run("pbft-kv -t 600 put /n2/limit 5000 && "
                         "pbft-kv -t 600 receipt /n2/limit >proof")
        owners["n3"].fetch(owners["n2"], "proof")
        verdict = owners["n3"].run(f"unshare -n pbftctl verify proof --fingerprint {fingerprint}")
        if not re.search(r"value +5000\nauthor +n2 ", verdict):
            raise Failure(f"the receipt says:\n{verdict}")

    def check_kernels(self) -> None:
        for console in Path().glob("*.console"):
            for lines in splat.find_in_file(str(console)):
                raise Failure(f"{console}:\n" + "\n".join(lines))

    def step(self, name: str, action: Callable[[], None]) -> bool:
        began = time.monotonic()
        try:
            action()
        except Failure as failure:
            print(f"not ok - {name}", *(f"# {line}" for line in str(failure).splitlines()),
                  sep="\n", flush=True)
            return False
        print(f"ok - {name}\n# {time.monotonic() - began:.0f} s", flush=True)
        return True

    def print_logs(self) -> None:
        for name, machine in self.machines.items():
            for line in machine.run("journalctl -n 25 --no-pager -u 'pbft@*'").splitlines():
                print(f"# {name}: {line}", flush=True)

    def run(self) -> bool:
        steps = (
            ("four machines with host names are set up by init and join", self.set_up),
            ("two units pbft-etcd@NAME serve as different users", self.gateways),
            ("a rolling restart delays no client by a tenth of Timeout", self.rolling_restart),
            ("a replica returns after a reboot", self.reboot),
            ("a snapshot is saved, and the cluster confirms it", self.save),
            ("three machines are destroyed, and it is restored at new addresses", self.restore),
            ("the old client's key finds all that the snapshot held", self.find_records),
            ("a cluster is founded from cards, and gives a receipt", self.found_from_cards),
            ("no kernel has warned", self.check_kernels),
        )
        passed = all(self.step(*step) for step in steps)
        if not passed:
            self.step("the replicas' logs can be read", self.print_logs)
        return passed


def main() -> int:
    image, kernel = os.path.abspath(sys.argv[1]), Kernel(None)
    switch_program = helper("switch", "switch.c", static=False)
    test = Test(image, kernel)
    with tempfile.TemporaryDirectory() as where:
        os.chdir(where)
        Path("initrd").write_bytes(disk.first_root(kernel))
        # n1 needs no port on the virtual switch, because it is the VM m1 with another address.
        switch = spawn([switch_program, "1", *(f"{name}={number}" for name, number in HOSTS.items()
                                               if name != "n1")], stdin=subprocess.DEVNULL)
        try:
            return 0 if test.run() else 1
        finally:
            for machine in test.machines.values():
                machine.destroy()
            switch.kill()


if __name__ == "__main__":
    sys.exit(main())
