# SPDX-License-Identifier: GPL-2.0
"""Kernel replicas beside userspace replicas, in virtual machines.

Once with time counted in instructions, which is exact and the same on every run, and
once by the wall clock. guest.sh does the measuring; here it is told what, and its lines
are taken apart.
"""
import collections
import functools
import json
import os
import subprocess

from .common import B, MAC, TOP, Failed, of_latencies, remembered, run, say

VM = os.path.join(TOP, "scripts/vm/vm")
# As on current servers, SHA-256 and AES have instructions. QEMU before 8.2 lacks those for SHA.
OLD_CPU = "qemu64,+rdrand,+ssse3,+sse4.1,+sse4.2,+aes,+pclmulqdq"
CPU = OLD_CPU + ",+sha-ni"
LIMIT = 1500        # seconds for one guest: hosts are busy
JOURNAL_MB = 256    # of each replica, in the guest's memory

Load = collections.namedtuple("Load", "round name workload clients result")


@functools.cache
def emulator():
    """Return the QEMU and the CPU of the benchmarks, as the environment of scripts/vm/vm."""
    try:
        qemu = os.environ.get("VM_QEMU") or \
            run([os.path.join(TOP, "scripts/vm/fetch-qemu")], 1500).strip()
        cpu = CPU
    except Failed as e:
        say(f"emulated CPUs have no SHA instructions, which hides part of the gain: {e}")
        qemu, cpu = "qemu-system-x86_64", OLD_CPU
    return {"VM_QEMU": qemu, "VM_CPU": os.environ.get("VM_CPU", cpu)}


class Guest:
    """One run of guest.sh, and what it said."""

    def __init__(self, title, plan, n, settings, icount=False, smp=1, files=(), disk=False):
        self.loads = []
        settings = [f"{k}={v}" for k, v in {"N": n, "MAC": MAC, **settings}.items()]
        self.parse(remembered(f"VM: {title}",
                              lambda: self.boot(plan, settings, icount, smp, LIMIT, files, disk)),
                   title)

    @staticmethod
    def boot(plan, settings, icount, smp, limit, files=(), disk=False):
        given = dict(setting.split("=", 1) for setting in settings)
        memory = 1280 + JOURNAL_MB * int(given["N"]) * len(given["CLUSTERS"].split())
        args = [VM, "run", "--mem", str(memory), "--smp", str(smp), "--timeout", str(limit)]
        if plan == "machines":
            args += ["--file", f"{meter_module()}:/bench/pbft_meter.ko",
                     "--file", "/usr/bin/chrt:/bench/chrt"]
        args += ["--icount"] if icount else []
        args += [word for path in files for word in ("--file", f"{path}:{path}")]
        args += ["--disk", "4096" if disk else "0", "--"]
        args += ["sh", "-c", 'TMPDIR=/var/lib/pbft "$@"', "sh"] if disk else []
        done = subprocess.run(
            [*args, "sh", "/selftests/bench/guest.sh", plan, *settings],
            capture_output=True, text=True, timeout=limit + 30, check=False,
            stdin=subprocess.DEVNULL,
            env={"VM_BUILD": B, **os.environ, **emulator()})
        if done.returncode:
            lines = [x for x in done.stdout.splitlines() if not x.startswith("BENCH ")]
            why = next((i for i, x in enumerate(lines) if x.startswith("not ok")), len(lines))
            raise Failed(f"the VM's exit status is {done.returncode}\n" +
                         "\n".join(lines[max(0, why - 10):][:35]) + done.stderr[-2000:])
        return done.stdout

    def parse(self, text, title):
        round_ = 0
        for line in text.splitlines():
            if not line.startswith("BENCH "):
                continue
            what, rest = line[6:].split(" ", 1)
            if what == "round":
                round_ = int(rest.split()[0])
            elif what == "load":
                self.add_load(round_, rest, title)
            elif what == "peer":
                name, workload, clients, *times = rest.split()      # of one second
                self.loads.append(Load(round_, name, workload, int(clients),
                                       of_latencies(times, 1)))

    def add_load(self, round_, rest, title):
        name, workload, clients, result = rest.split(" ", 3)
        result = json.loads(result)
        if result["errors"] or result.get("view"):
            raise Failed(f"{title}: {name} {workload}: {result['errors']} errors, "
                         f"view {result.get('view')}")
        if not result["operations"]:
            raise Failed(f"{title}: {name} {workload}: nothing was measured")
        self.loads.append(Load(round_, name, workload, int(clients), result))

    def results(self, name, workload, clients=1, first=2):
        """Of the rounds from @first on: as a rule, one warms up."""
        return [l.result for l in self.loads
                if (l.name, l.workload, l.clients) == (name, workload, clients)
                and l.round >= first]


def kernel_version():
    return subprocess.run([os.path.join(TOP, "scripts/vm/kernel-version")], check=True,
                          capture_output=True, text=True, timeout=60).stdout.strip()


def meter_module():
    path = os.path.join(B, "kmod", kernel_version(), "floor/pbft_meter.ko")
    if not os.path.exists(path):
        raise Failed("pbft_meter.ko is not built: make bench-module")
    return path


def accelerator():
    """What the guests that go by the wall clock ran on, as vmlib found out."""
    known = os.environ.get("ACCEL")
    path = os.path.join(os.environ.get("VM_DIR") or os.path.join(B, "vm"), "accel")
    if not known and os.path.exists(path):
        with open(path, encoding="utf-8") as f:
            known = f.read().split()[0]
    return "KVM" if known == "kvm" else f"emulation (TCG, {emulator()['VM_CPU']})"


def profile(cluster, clients, delay, workload):
    """Shares of the instructions under load, by program and by function; text."""
    text = Guest.boot("profile", ["N=4", f"MAC={MAC}", f"CLUSTERS={cluster}",
                                  f"THROUGHPUT_CLIENTS={clients}", f"DELAY={delay}",
                                  f"PROFILED={workload}",
                                  "ENCRYPTED=" if "/" in workload else "ENCRYPTED=j0 w0",
                                  "SET=" if "/" in workload else "SET=ReadOnly=yes"],
                      True, 1, LIMIT, ["/usr/bin/perf"])
    return "\n".join(x for x in text.splitlines() if not x.startswith("BENCH "))
