# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""The cases of python-signals.sh. The arguments name one, and gevent or eventlet."""
import sys

GREEN = sys.argv[2] if sys.argv[2:3] in (["gevent"], ["eventlet"]) else ""
if GREEN == "gevent":
    import gevent.monkey
    gevent.monkey.patch_all()
elif GREEN == "eventlet":
    import eventlet
    eventlet.monkey_patch()

import asyncio  # noqa: E402
import ctypes  # noqa: E402
import gc  # noqa: E402
import os  # noqa: E402
import random  # noqa: E402
import signal  # noqa: E402
import threading  # noqa: E402
import time  # noqa: E402

import pbft  # noqa: E402

LONG = 120      # seconds to wait for anything that must happen
TTL = 600       # longer than the test may take, so that a leaked lock fails it
NAME = f"{os.getpid()}/"
rng = random.Random(int(os.environ["SEED"]))


class Interrupt(Exception):
    pass


def after(seconds, handler):
    signal.signal(signal.SIGALRM, lambda *_: handler())
    signal.setitimer(signal.ITIMER_REAL, seconds)


def succeeds(pid):
    return os.waitpid(pid, 0)[1] == 0


def handler_calls():
    """A handler uses the client whose call it has interrupted, and that call continues."""
    client = pbft.Client(timeout=LONG)
    with client.watch(NAME) as watch:
        after(0.05, lambda: client.put(NAME, "from the handler"))
        assert watch.next(LONG).value == b"from the handler"
        after(0.05, client.close)
        assert not list(watch)


def handler_joins():
    """Other threads' calls complete while a handler runs."""
    client = pbft.Client(timeout=LONG)

    def join():
        thread = threading.Thread(target=client.put, args=(NAME, "from a thread"))
        thread.start()
        thread.join()
    with client.watch(NAME) as watch:
        after(0.05, join)
        assert watch.next(LONG).value == b"from a thread"


def handlers_are_restored():
    def action():
        buffer = ctypes.create_string_buffer(256)
        assert not ctypes.CDLL(None).sigaction(signal.SIGINT, None, buffer)
        return buffer.raw[:16], buffer.raw[136:140]     # handler, mask and flags on 64 bits

    client = pbft.Client(timeout=LONG)
    signal.siginterrupt(signal.SIGINT, False)
    before = signal.getsignal(signal.SIGINT), action()
    client.put(NAME, "")
    assert (signal.getsignal(signal.SIGINT), action()) == before


def exit_in_outage():
    """sys.exit() in a handler does not wait until a lock can be released."""
    replicas = [int(pid) for pid in sys.argv[3:]]
    client = pbft.Client(timeout=None)
    try:
        with client, client.lease(TTL), client.lock(NAME, ttl=TTL):
            for pid in replicas:
                os.kill(pid, signal.SIGSTOP)
            after(0.05, sys.exit)
            client.put(NAME, "")
            raise AssertionError("the put has succeeded")
    finally:
        for pid in replicas:
            os.kill(pid, signal.SIGCONT)


def child_leaves_block():
    client = pbft.Client(timeout=LONG)
    with client, client.lease(TTL) as lease, client.elect(NAME, "parent", TTL) as lock, \
            client.watch(NAME + "key") as watch:
        child = os.fork()
        if not child:
            assert not lock.held and lease.ended
            try:
                next(watch)
            except pbft.Replaced:
                client.put(NAME + "key", "child")
                sys.exit(0)
            sys.exit(1)
        assert succeeds(child) and watch.next(LONG).value == b"child"
        assert lock.held and client.leader(NAME).value == b"parent" and client.lease_status(lease)


def asyncio_child_leaves_block():
    async def run():
        async with pbft.AsyncClient(timeout=LONG) as client, client.lease(TTL) as lease, \
                client.elect(NAME, "parent", TTL) as lock:
            child = os.fork()
            if not child:
                return
            assert succeeds(child) and (await client.leader(NAME)).value == b"parent"
            assert lock.held and await client.lease_status(lease)
            with open(f"/proc/self/fdinfo/{loop._selector.fileno()}") as info:
                assert ["tfd:", str(client._session.fileno())] in [s.split()[:2] for s in info]

    parent, loop = os.getpid(), asyncio.new_event_loop()
    loop.run_until_complete(run())
    if os.getpid() != parent:
        os._exit(0)             # closing the loop would disturb the parent's


def greenlets():
    """A greenlet that waits for the cluster lets the others run."""
    client, values = pbft.Client(timeout=LONG), []
    with client.lock(NAME, TTL), client.watch(NAME + "key") as watch:
        follower = threading.Thread(target=lambda: values.extend(e.value for e in watch))
        follower.start()
        writers = [threading.Thread(target=client.put, args=(NAME + "key", "x")) for _ in range(20)]
        for thread in writers:
            thread.start()
        while len(values) < 20:
            time.sleep(0.01)
    follower.join()


# ---- signals and forks at random moments

class Chaos:
    """A handler that runs at random times. It raises an exception, calls the client or forks."""

    def __init__(self, actions):
        self.actions = actions
        self.armed = self.stopped = False
        self.raised = self.caught = 0
        self.discarded = []
        sys.unraisablehook = self.discarded.append
        signal.signal(signal.SIGALRM, self.handle)
        self.schedule()

    def schedule(self):
        signal.setitimer(signal.ITIMER_REAL, 1e-5 + rng.expovariate(rng.choice([300, 3000])))

    def handle(self, *_):
        if self.stopped:
            return
        if self.actions and rng.random() < 0.1:
            rng.choice(self.actions)()
        self.schedule()
        if self.armed and self.may_raise():
            self.armed = False
            self.raised += 1
            raise Interrupt

    @staticmethod
    def may_raise():
        """As with a socket, an exception in another greenlet, a finalizer or a hook of fork()
        is not ours. And Python cannot protect the first instruction of an __exit__ method.
        """
        frame = sys._getframe(2)
        if frame.f_code.co_name == "__exit__" and frame.f_lineno == frame.f_code.co_firstlineno:
            return False
        while frame and frame.f_code.co_name not in ("attempt", "__del__", "fork"):
            if frame.f_code.co_filename.endswith("weakref.py"):
                return False
            frame = frame.f_back
        return frame and frame.f_code.co_name == "attempt"

    def attempt(self, work):
        try:
            self.armed = True
            work()
            self.armed = False
        except Interrupt:
            self.caught += 1

    def check(self):
        self.stopped = True
        signal.setitimer(signal.ITIMER_REAL, 0)
        print(f"# {self.raised} exceptions")
        for lost in self.discarded:
            sys.__unraisablehook__(lost)
        assert not self.discarded
        assert self.raised == self.caught > 0, (self.raised, self.caught)


def publish(client, batch):
    keys = [f"{NAME}event/{batch:04}{i:02}".encode() for i in range(50)]
    client.txn([], [pbft.Put(key, "") for key in keys])
    return keys


def history():
    """Each exception arrives, each event is seen once, and the lock has one holder."""
    client, rival = pbft.Client(timeout=LONG), pbft.Client(timeout=LONG)
    watch = client.watch(NAME + "event/", prefix=True)
    written, seen, children, locks, tokens = [], [], [], [], []

    def fork():
        actions = [client.close, watch.close, gc.collect, lambda: os.execlp("true", "true")]
        # A child must not wait in eventlet's hub, whose epoll instance it shares with its parent.
        if GREEN != "eventlet":
            actions += [lambda: client.get(NAME), lambda: watch.next(0),
                        lambda: [lock.__exit__(None) for lock in locks[-1:]]]
        action = rng.choice(actions)
        children.append(os.fork())
        if not children[-1]:
            try:
                action()
            except pbft.Replaced:
                pass
            except BaseException:
                os._exit(1)
            os._exit(0)

    def follow():
        while len(seen) < len(written):
            # This makes no further call, at which a handler could raise an exception.
            seen[sys.maxsize:] = [watch.next(LONG)]

    def hold():
        lock = client.lock(NAME + "lock", TTL)
        locks.append(lock)
        with lock:
            tokens.append(lock.token)
            fork()
            client.put(NAME, "inside")
            assert rival.leader(NAME + "lock").create_revision == lock.token and lock.held

    # A handler that runs in the hub of the greenlets may not wait.
    chaos = Chaos([] if GREEN else [lambda: client.put(NAME, "handler"), fork])
    for batch in range(30):
        written += publish(client, batch)
        while len(seen) < len(written):
            chaos.attempt(follow)
        chaos.attempt(hold)
        if batch % 3 == 0:      # few attempts get through without an exception
            hold()
        assert not any(lock.held for lock in locks)
    chaos.check()
    assert [event.key for event in seen] == written and watch.next(0) is None
    assert tokens == sorted(set(tokens))
    assert all(succeeds(child) for child in children)
    print(f"# {len(children)} children, {len(tokens)} holders")
    with client.lock(NAME + "lock", wait=LONG):
        pass


def asyncio_history():
    """An exception that ends the event loop's run loses no event."""
    writer, client = pbft.Client(timeout=LONG), pbft.AsyncClient(timeout=LONG)
    start = writer.revision() + 1
    written = [key for batch in range(40) for key in publish(writer, batch)]
    loop, seen, raised, caught = asyncio.new_event_loop(), [], [], []
    loop.set_exception_handler(lambda _, context: caught.append(context["exception"]))

    def handle(*_):
        """An exception in asyncio's own code could break the loop."""
        frame = sys._getframe()
        while frame and frame.f_code is not pbft.AsyncClient._turn.__code__:
            frame = frame.f_back
        if frame and not any(frame is earlier for earlier in raised):
            raised.append(frame)
            raise Interrupt

    async def follow():
        async with client.watch(NAME + "event/", prefix=True, start=start) as watch:
            while len(seen) < len(written):
                seen.append((await watch.next(LONG)).key)

    signal.signal(signal.SIGALRM, handle)
    signal.setitimer(signal.ITIMER_REAL, 0.001, rng.uniform(0.0005, 0.002))
    loop.run_until_complete(follow())
    signal.setitimer(signal.ITIMER_REAL, 0)
    assert seen == written and len(raised) == len(caught) > 0, (len(raised), len(caught))


globals()[sys.argv[1]]()
