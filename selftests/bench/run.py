#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""All measurements, unattended; `make bench` runs it.

Writes into build/bench: summary.json (plain numbers), and a JSON file
and a page for each part. BENCH_QUICK=1 is a smoke run of a few minutes whose
figures are of little worth. BENCH_MAC=NAME has clusters with that MAC instead of the
default, and a directory of its own: build/bench-NAME.

  run.py              measure and report
  run.py --journal    only journals
  run.py --transfer   only state transfer
  run.py --store      only the key-value store, kernel over userspace
  run.py --kernel     of that, only the wall clock on idle processors
  run.py --peers      the store beside other systems, which no full run has
  run.py --encrypt    what encryption costs
  run.py --crash      likewise: FaultModel = crash beside etcd
  run.py --report     of what the last run measured; the rest is measured now
  run.py --profile k0 256 1ms 0/0     only where instructions go: a cluster as guest.sh names
                      them, clients, what each datagram takes on its way (0ms: nothing), workload
"""
import argparse
import json
import os
import platform
import shutil
import subprocess
import sys
import time

sys.dont_write_bytecode = True      # keep the source tree clean

# pylint: disable=wrong-import-position
from benchlib import common, encrypt, journal, kernel, native, peers  # noqa: E402
from benchlib import report, store, tables, vm                  # noqa: E402
from benchlib.common import OUT, QUICK, TOP, Failed, die, run, save, say    # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
PUBLISHED = os.path.join(TOP, "Documentation/performance")
WITHOUT_SUMMARY = {"transfer": journal.measure_transfer, "peers": peers.measure,
                   "crash": peers.measure_crash, "kernel": kernel.measure,
                   "encrypt": encrypt.measure}


def machine():
    with open("/proc/cpuinfo", encoding="utf-8") as f:
        model = next((l.split(":")[1].strip() for l in f if l.startswith("model name")), "?")
    host = ".".join(platform.release().split(".")[:2])
    emulator = run([vm.emulator()["VM_QEMU"], "--version"], 60).splitlines()[0]
    return (f"revision {revision()}; "
            f"{os.cpu_count()} CPUs ({model}), host kernel {host}; guests with "
            f"kernel {vm.kernel_version()} under {emulator}, {vm.accelerator()}; "
            f"load of the host before: {tables.host_load()}")


def cost():
    path = os.path.join(OUT, "cost.json")
    run([os.path.join(HERE, "insn.py"), "--table", path], 900)
    with open(path, encoding="utf-8") as f:
        return json.load(f)


def revision():
    try:
        return run(["git", "-C", TOP, "rev-parse", "--short", "HEAD"], 60).strip()
    except (Failed, OSError):
        return "unknown"


def header(command):
    return common.remembered(f"the machine of {command}", lambda: {
        "command": command + (" BENCH_QUICK=1" if QUICK else ""),
        "date": time.strftime("%Y-%m-%d"), "machine": machine(), "quick": QUICK})


def measure():
    results = header("make bench")
    results["cost"] = common.remembered("instructions, messages and MACs of an operation",
                                        cost)
    on_host = common.remembered("the null service on this host", native.measure)
    results["summary"] = tables.summary(results["cost"], on_host, vm.icount(), vm.wall(),
                                        vm.wall_tail(), vm.icount_throughput(),
                                        vm.wall_throughput())
    return results


def measure_part(part, summary):
    """It writes PART.json and PART.md, and adds to @summary."""
    if part == "journal":
        journals = journal.measure(header("make bench-journal"))
        journal.show(journals)
        summary.update(journals["summary"])
    elif part == "store":
        summary.update(store.measure(header("make bench-store")))
    elif part in WITHOUT_SUMMARY:
        WITHOUT_SUMMARY[part](header(f"make bench-{part}"))
        return
    else:
        results = measure()
        report.publish("results", results, report.summary_page(results))
        summary.update(results["summary"])
    save("summary.json", summary)


def commit(parts):
    """What was measured, if it was measured in full."""
    if common.MAC != common.DEFAULT_MAC:
        die(f"what is published is of clusters with {common.DEFAULT_MAC}")
    files = [f"{part}.md" for part in parts]
    for name in (f"{part}.json" for part in parts):
        with open(os.path.join(OUT, name), encoding="utf-8") as f:
            if json.load(f)["quick"]:
                die("the last run was a quick one: its figures are not for publishing")
    os.makedirs(PUBLISHED, exist_ok=True)
    for name in files:
        shutil.copy(os.path.join(OUT, name), PUBLISHED)
    say(f"{', '.join(files)} copied to {os.path.relpath(PUBLISHED, TOP)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--report", action="store_true")
    parser.add_argument("--commit", action="store_true")
    for part in "journal", "store", *WITHOUT_SUMMARY:
        parser.add_argument(f"--{part}", dest="parts", action="append_const", const=part)
    parser.add_argument("--profile", nargs=4, metavar=("CLUSTER", "CLIENTS", "DELAY", "WORK"))
    args = parser.parse_args()
    parts = args.parts or ["journal", "transfer", "store", "results"]
    common.reuse = args.report
    os.makedirs(OUT, exist_ok=True)
    if args.commit:
        return commit(parts)
    started = time.monotonic()
    try:
        if args.profile:
            print(vm.profile(*args.profile))
            return None
        summary = {}
        for part in parts:
            measure_part(part, summary)
    except (Failed, OSError, subprocess.SubprocessError) as e:
        die(e)
    for key, value in summary.items():
        print(f"  {key}: {value}")
    say(f"took {(time.monotonic() - started) / 60:.0f} minutes; see {OUT}/{parts[-1]}.md")
    return None


if __name__ == "__main__":
    main()
