# SPDX-License-Identifier: GPL-2.0
"""The key-value store beside other systems: `make bench-peers`; a part is `make bench-crash`.

A VM has kernel replicas, userspace replicas and etcd. This host has userspace replicas, etcd, and
the programs that BENCH_PEERS names. Such a program drives one system. It finds an empty directory
in PEER_DIR, and four words ADDRESS:PORT:PORT in PEER_NODES. It is called as

  name              print the system's name
  serve I           be node I, until SIGTERM
  ready             succeed if operations can begin
  load put|get CLIENTS WARMUP_MS MS     print the microseconds of each operation, one a line
"""
import collections
import contextlib
import functools
import os

import local

from . import native
from .common import OUT, QUICK, figure, ratio, remembered, run
from .report import heading, pm, publish, table
from .vm import Guest

ROUNDS = 2 if QUICK else 4
USER = "userspace replicas"

# Clusters of @n replicas with @settings, and the (workload, clients) that they are measured by.
Contest = collections.namedtuple("Contest", "n settings rows")
BYZANTINE = Contest(4, ["ReadOnly=yes"], [(w, c) for w in ("put", "get") for c in (1, 64)])
CRASH = Contest(3, ["ReadOnly=yes", "FaultModel=crash"],
                [(w, c) for w in ("put", "logged") for c in (1, 64)])


def name_of(program):
    return run([program, "name"], 60).strip()


def on_host(contest, directory, programs=()):
    """{system: {row: results}}"""
    results = collections.defaultdict(functools.partial(collections.defaultdict, list))
    with contextlib.ExitStack() as stack:
        systems = {USER: native.replicas(stack, directory, contest.settings, contest.n).start()}
        for program in local.ETCD, *programs:
            systems[name_of(program)] = local.Peer(stack, directory, program)
        for _ in range(ROUNDS):
            for work, clients in contest.rows:
                for name, system in systems.items():
                    results[name][f"{work} {clients}"].append(
                        system.load(work, clients, native.WARMUP, native.SECONDS))
    return {name: {row: all_[1:] for row, all_ in rows.items()} for name, rows in results.items()}


def in_vm(contest, disk=False):
    guest = Guest(f"{contest.n} replicas beside etcd, by the wall clock", "peers", contest.n, {
        "CLUSTERS": "j0 w0", "SET": " ".join(contest.settings), "PIN": 1, "ROUNDS": ROUNDS,
        "CLIENTS": "100-163", "ROWS": " ".join(f"{w}:{c}" for w, c in contest.rows)},
        smp=2, files=("/usr/bin/etcd", "/usr/bin/h2load"), disk=disk)
    return {name: {f"{work} {clients}": guest.results(cluster, work, clients)
                   for work, clients in contest.rows}
            for name, cluster in (("kernel replicas", "j0"), (USER, "w0"), (name_of(local.ETCD), "etcd"))}


def comparison(systems, base):
    def series(name, row):
        results = systems[name][row]
        return [r["latency_ns"]["p50"] / 1000 for r in results], [r["throughput"] for r in results]

    return table(["operation", "clients", "system", f"median latency / {base.split()[0]}",
                  f"throughput / {base.split()[0]}", "median, µs", "ops/s"],
                 [[*row.split(), name, *map(pm, map(ratio, series(name, row), series(base, row))),
                   *map(pm, map(figure, series(name, row)))]
                  for row in systems[USER] for name in systems])


def both_places(results, base):
    return ["", "## In a virtual machine", "",
            "Servers share one processor, and clients have another.",
            "", *comparison(results["vm"], base), "## On the host", "",
            "Servers and clients share its processors. No module is loaded here.",
            "", *comparison(results["host"], base)]


def measure(header):
    """peers.json and peers.md."""
    programs = os.environ.get("BENCH_PEERS", "").split()
    host = remembered("other systems on this host",
                      lambda: on_host(BYZANTINE, local.MEMORY, programs))
    results = {**header, "host": host, "vm": in_vm(BYZANTINE)}
    publish("peers", results, [
        *heading("Beside other systems", results),
        "Values have 100 bytes. All files are in memory.",
        "`selftests/bench/README.md` says how the systems differ.",
        *both_places(results, USER)])


def measure_crash(header):
    """crash.json and crash.md."""
    host = remembered("three replicas and etcd on this host's disk", lambda: on_host(CRASH, OUT))
    results = {**header, "host": host, "vm": in_vm(CRASH, disk=True)}
    publish("crash", results, [
        *heading("`FaultModel = crash` beside etcd", results),
        "Each has three nodes, and flushes its log before it answers. Values have 100 bytes.",
        "All files, and the flushes of the VM, go to the disk of `build/`.",
        "`logged` is `put --logged`. etcd has no such operation, so its `put` stands there.",
        *both_places(results, name_of(local.ETCD))])
