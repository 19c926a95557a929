# SPDX-License-Identifier: GPL-2.0
# mypy: allow-untyped-defs, allow-untyped-calls
"""Each checker of the torture test fails when its property is violated. Prints TAP.

selftests/user/tools/torture-checkers.sh runs this in an empty directory and a network namespace.
"""
import contextlib
import os
import random
import signal
import sys
import tempfile
import threading
import time
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "userspace/python"))

import pbft                                         # noqa: E402
from torturelib import checkers, expiry, plan, revisions, slowness, tenant  # noqa: E402
from torturelib.common import Failure               # noqa: E402
from torturelib.faulty_client import FaultyClient   # noqa: E402
from torturelib.injector import ALWAYS              # noqa: E402
from torturelib.run import Run                      # noqa: E402

results = []


def ok(passed, name):
    results.append(passed)
    print(f"{'ok' if passed else 'not ok'} {len(results)} - {name}", flush=True)


def fails(name, text, function, *arguments):
    try:
        function(*arguments)
    except Failure as failure:
        ok(text in str(failure), name)
        print(f"# {failure}")
    else:
        ok(False, name)


@contextlib.contextmanager
def cluster():
    """Start four replicas under load and without faults, and kill them at the end."""
    os.chdir(tempfile.mkdtemp(dir=top))
    run = Run(plan.Plan(1, frozenset({"kv", "byzantine"}), (1, 1, 1, 1), ()), None, False, 120)
    try:
        run.start()
        yield run, run.cluster.machines
    finally:
        for workload in run.monitor.workloads:
            workload.stopping.set()
        for machine in run.cluster.machines:
            machine.kill()


def check_until_it_fails(run):
    for _ in range(100):
        run.monitor.progress(5)
        run.history.check(Path("history"))


def test_wrong_results():
    with cluster() as (run, machines):
        machines[2].set_forger("stale-pbftd")
        machines[2].injector.stale_rate = ALWAYS
        fails("a replica that computes another state fails the digest check", "diverge",
              check_until_it_fails, run)
    with cluster() as (run, machines):
        for machine in machines:
            machine.byzantine = True
            machine.set_forger("stale-pbftd")
            machine.injector.stale_rate = ALWAYS
        fails("stale values from all replicas fail the history check", "not linearizable",
              check_until_it_fails, run)


def test_naming():
    with cluster() as (run, machines):
        # The monitor is to take this replica for a correct one, whose checkpoints it does not see.
        run.cluster.ended.add(machines[2])
        machines[2].set_forger("byzantine-pbftd")
        fails("a correct replica that a client names fails the run", "is named by",
              run.monitor.progress, 1000)
    with cluster() as (run, machines), mock.patch.object(run.monitor.naming, "named", dict):
        run.cluster.ended.add(machines[2])
        machines[2].set_forger("stale-pbftd")
        machines[2].injector.stale_rate = ALWAYS
        fails("a correct replica that a peer names fails the run", "is named by its peer",
              run.monitor.progress, 1000)


def test_recovery():
    with cluster() as (run, machines):
        machines[0].send_signal(signal.SIGSEGV)
        fails("a daemon that crashes fails the run", "crashed with SIGSEGV",
              run.monitor.progress, 1000)
        machines[0].kill()
        run.monitor.patience = 1
        fails("a voter that does not return fails the recovery check", "no recovery",
              run.monitor.settle)
        run.monitor.patience = 120
        machines[1].send_signal(signal.SIGTERM)
        fails("a daemon that exits without a fault fails the run", "without a fault",
              run.monitor.progress, 1000)
        machines[1].kill()
        run.monitor.patience = 1
        fails("a cluster without a quorum fails the progress check", "no recovery",
              run.monitor.progress, 2)


def test_lasting_faults():
    with cluster() as (run, machines):
        Path("keys/client-108.key").unlink()
        fails("a faulty client that does not run fails the seed", "faulty-client has exited",
              FaultyClient(run.monitor, random.Random(1)).await_faults)
        # Without a quorum, the cluster cannot replace whichever replica is its primary.
        for machine in machines[:3]:
            machine.kill()
        run.monitor.patience = 1
        fails("a primary that stays fails the check of slow proposers", "to be replaced",
              slowness.await_replacement, run.monitor, machines[machines[3].status()["primary"]])


def fill_for_deletion(seconds):
    """Wait for the keys of a large deletion, with transactions that take this much virtual time."""
    os.chdir(tempfile.mkdtemp(dir=top))
    episode = plan.Episode((), "invite", 1)
    run = Run(plan.Plan(1, frozenset({"mvcc", "byzantine"}), (1, 1, 1, 1), (episode,)), None, False,
              120)
    client, clock, tick = mock.Mock(), mock.Mock(), threading.Barrier(2)
    clock.monotonic.return_value = 0
    client.pbft.txn = lambda *_: [tick.wait() for _ in range(seconds)]
    client.pbft.range.return_value.count = tenant.BULK_KEYS
    deletion = run._deletion = tenant.LargeDeletion(client, run.plan)

    def fill():
        deletion.filling.wait()
        try:
            deletion.step()
        finally:
            tick.abort()

    def sleep(_):
        clock.monotonic.return_value += 1
        with contextlib.suppress(threading.BrokenBarrierError):
            tick.wait()

    threading.Thread(target=fill, daemon=True).start()
    with mock.patch("torturelib.monitor.time", clock):
        with mock.patch.object(run.monitor, "sleep", sleep):
            run._prepare(episode)
    return clock.monotonic()


def test_slow_fill():
    ok(fill_for_deletion(6) > 120, "a long fill is no stall while its transactions are answered")
    fails("a transaction that stalls fails the fill", "no recovery", fill_for_deletion, 130)


def test_ledger():
    ledger = checkers.Ledger()
    ledger.expect("acknowledged", b"a")
    ledger.expect("refused", None)
    ledger.expect("unanswered", b"u", None)
    ledger.check({"acknowledged": b"a"}.get)
    ledger.check({"acknowledged": b"a", "unanswered": b"u"}.get)
    fails("a lost record fails the ledger", "is lost", ledger.check, {}.get)
    fails("a stored record that was refused fails the ledger", "is stored", ledger.check,
          {"acknowledged": b"a", "refused": b"r"}.get)
    fails("a changed record fails the ledger", "no client has written", ledger.check,
          {"acknowledged": b"b"}.get)


def two_transactions_and_an_expiry():
    first, second = pbft.Record(b"a", b"1", 2, 2, 1, 0), pbft.Record(b"a", b"2", 2, 3, 2, 7)
    return revisions.Revisions(
        [revisions.Transaction(b"a", expected, {b"a": r.value}, 10 * i, 10 * i + 5,
                               pbft.Result(r.mod_revision, results=[pbft.Result(0, [r])]))
         for i, (expected, r) in enumerate(((0, first), (2, second)))],
        [(pbft.Event(b"a", 2, first, None), 1), (pbft.Event(b"a", 3, second, first), 11),
         (pbft.Event(b"a", 4, None, second), 100)], {7: 100})


def test_revisions():
    two_transactions_and_an_expiry().check()
    for name, text, spoil in (
            ("a dropped event", "not the effect", lambda log: log.events.pop(0)),
            ("a repeated event", "after", lambda log: log.events.append(log.events[0])),
            ("an event that nobody caused", "no cause", lambda log: log.transactions.pop(0)),
            ("an early expiry", "early", lambda log: log.lasts_until.update({7: 101})),
            ("a wrong read", "disagrees",
             lambda log: log.transactions[0].result.results[0].records.clear()),
            ("an order against real time", "returned after",
             lambda log: setattr(log.transactions[0], "invoked", 50))):
        log = two_transactions_and_an_expiry()
        spoil(log)
        fails(f"{name} fails the check of revisions", text, log.check)


def test_gateway_views():
    old, new = pbft.Record(b"k", b"1", 2, 2, 1, 0), pbft.Record(b"k", b"2", 2, 3, 2, 0)
    events = [pbft.Event(b"k", 2, old, None), pbft.Event(b"k", 3, new, old)]
    log = revisions.Revisions(events=list(zip(events, (10, 20))))
    bare = pbft.Event(b"k", 3, new, None)
    log.check_list(2, [old], 15)
    log.check_watch(1, 3, events)
    log.check_watch(3, 3, [bare])
    fails("a list of another revision fails", "disagrees", log.check_list, 3, [old], 15)
    fails("a stale list fails", "stale", log.check_list, 2, [old], 25)
    fails("progress past a missing event fails", "has None", log.check_watch, 1, 3, events[:1])
    fails("a repeated event fails", "for None", log.check_watch, 1, 3, events + events[1:])
    fails("a missing previous version fails", "has Event", log.check_watch, 1, 3, [events[0], bare])


def test_executed_once():
    checkers.check_executed_once({b"a": 1, b"b": 1}, {b"a"})
    fails("a put that has executed twice fails", "2 times", checkers.check_executed_once,
          {b"a": 2}, set())
    fails("a lost job fails", "lost", checkers.check_executed_once, {}, {b"a"})


def lease_lives(seconds, pause=0.0, restarts=0):
    """Serve for so long, ten times a second, with one pause after the first second."""
    lateness = expiry.Lateness(timeout=1)
    lateness.restarted(restarts)
    for i in range(round(seconds * 10) + 1):
        lateness.served(100 + i / 10 + pause * (i > 10), lossy=False)
        lateness.exists(1)


def test_lateness():
    lease_lives(2.9)
    lease_lives(3.9, restarts=4)
    lease_lives(16, pause=4)
    fails("a late expiry fails", "not expired", lease_lives, 3.2)
    fails("a restart excuses only a quarter of a second", "not expired", lease_lives, 4.2, 0, 4)
    fails("a short pause excuses no grace period", "not expired", lease_lives, 4, 0.5)
    fails("the grace period after an outage ends", "not expired", lease_lives, 18, 4)


def test_agreed_time():
    checkers.check_agreed_time(time.time_ns(), 60)
    fails("an agreed time far ahead fails", "ahead", checkers.check_agreed_time,
          time.time_ns() + 3600 * 10**9, 60)


def test_plans():
    ok(all(plan.make(seed) == plan.make(seed) for seed in range(20)), "a seed determines its plan")
    runs = [{*p.features, *p.events,
             *(name for e in p.episodes for name in (*e.faults, e.action) if name)}
            for p in map(plan.make, range(1000))]
    ok(all(map(plan.compatible, runs)), "no plan combines conflicting features")
    ok(not plan.uncovered_pairs(runs)[0], "plans reach every compatible pair")
    ok(plan.uncovered_pairs(run for run in runs if not {"turn", "wipe"} <= run)[0]
       == [("turn", "wipe")], "a missing pair is reported")


top = os.getcwd()
for test in (test_plans, test_ledger, test_revisions, test_executed_once, test_lateness,
             test_gateway_views, test_agreed_time, test_wrong_results, test_naming, test_recovery,
             test_lasting_faults, test_slow_fill):
    test()
print(f"1..{len(results)}", flush=True)
# Exit at once, because workload threads still wait for killed clusters.
os._exit(not all(results))
