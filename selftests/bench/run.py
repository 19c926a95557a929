#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""The measurements that compare clusters in one virtual machine.

Writes a JSON file and a page for each part into build/bench.
BENCH_QUICK=1 is a smoke run whose figures are of little worth. BENCH_MAC=NAME has clusters
with that MAC instead of the default, and a directory of its own: build/bench-NAME.

  run.py --peers      the store beside other systems
  run.py --encrypt    what encryption costs
  run.py --crash      FaultModel = crash beside etcd
  run.py --report     of what the last run measured; the rest is measured now
  run.py --profile k0 256 1ms 0/0     only where instructions go: a cluster as guest.sh names
                      them, clients, what each datagram takes on its way (0ms: nothing), workload
"""
import argparse
import os
import platform
import subprocess
import sys
import time

sys.dont_write_bytecode = True      # keep the source tree clean

# pylint: disable=wrong-import-position
from benchlib import common, encrypt, peers, vm     # noqa: E402
from benchlib.common import OUT, QUICK, TOP, Failed, die, run, say    # noqa: E402

PARTS = {"peers": peers.measure, "crash": peers.measure_crash, "encrypt": encrypt.measure}


def machine():
    with open("/proc/cpuinfo", encoding="utf-8") as f:
        model = next((l.split(":")[1].strip() for l in f if l.startswith("model name")), "?")
    host = ".".join(platform.release().split(".")[:2])
    emulator = run([vm.emulator()["VM_QEMU"], "--version"], 60).splitlines()[0]
    return (f"revision {revision()}; "
            f"{os.cpu_count()} CPUs ({model}), host kernel {host}; guests with "
            f"kernel {vm.kernel_version()} under {emulator}, {vm.accelerator()}; "
            f"load of the host before: {os.getloadavg()[0]:.2f}")


def revision():
    try:
        return run(["git", "-C", TOP, "rev-parse", "--short", "HEAD"], 60).strip()
    except (Failed, OSError):
        return "unknown"


def header(command):
    return common.remembered(f"the machine of {command}", lambda: {
        "command": command + (" BENCH_QUICK=1" if QUICK else ""),
        "date": time.strftime("%Y-%m-%d"), "machine": machine(), "quick": QUICK})


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--report", action="store_true")
    for part in PARTS:
        parser.add_argument(f"--{part}", dest="parts", action="append_const", const=part)
    parser.add_argument("--profile", nargs=4, metavar=("CLUSTER", "CLIENTS", "DELAY", "WORK"))
    args = parser.parse_args()
    parts = args.parts or list(PARTS)
    common.reuse = args.report
    os.makedirs(OUT, exist_ok=True)
    started = time.monotonic()
    try:
        if args.profile:
            print(vm.profile(*args.profile))
            return
        for part in parts:
            PARTS[part](header(f"make bench-{part}"))
    except (Failed, OSError, subprocess.SubprocessError) as e:
        die(e)
    say(f"took {(time.monotonic() - started) / 60:.0f} minutes; see {OUT}/{parts[-1]}.md")


if __name__ == "__main__":
    main()
