# SPDX-License-Identifier: GPL-2.0
"""watches.py ENDPOINT: the properties of watch streams on which Kubernetes' cache relies."""
import sys
import threading

from cases import WAIT_MAX, PROGRESS_REQUEST, Server, Watch, equal, pb, run

server = Server(sys.argv[1])


def progress_is_true() -> None:
    """a progress notification follows all events up to its revision and precedes later ones"""
    keys = [b"p0", b"p1", b"p2"]
    written: dict[int, bytes] = {}
    for n in range(60):
        written[server.put(keys[n % 3], b"x" * 20000)] = keys[n % 3]
    stop = threading.Event()

    def write() -> None:
        while not stop.is_set():
            for key in keys:
                written[server.put(key)] = key

    writer = threading.Thread(target=write)
    watch = Watch(server)
    for key in keys:
        watch.send(create_request=pb.WatchCreateRequest(key=key, start_revision=min(written)))
    writer.start()
    seen: list[int] = []
    claims = []
    try:
        for _ in range(20):
            floor = server.put(b"elsewhere")
            watch.requests.put(PROGRESS_REQUEST)
            while (response := watch.next()).watch_id != -1:
                seen += [event.kv.mod_revision for event in response.events]
            assert response.header.revision >= floor
            claims.append((response.header.revision, sorted(seen)))
    finally:
        stop.set()
        writer.join()
        watch.close()
    for revision, before in claims:
        equal(before, sorted(r for r in written if r <= revision))


def periodic_progress() -> None:
    """an idle watch is notified of progress, unless it starts in the future"""
    watch = Watch(server)
    now = server.put(b"elsewhere")
    watch.create(key=b"idle", progress_notify=True, start_revision=now + 1000)
    idle = watch.create(key=b"idle", progress_notify=True).watch_id
    watch.requests.put(PROGRESS_REQUEST)
    now = server.put(b"elsewhere")
    while (response := watch.next()).header.revision != now:
        equal(response.watch_id, idle)
    equal((response.watch_id, len(response.events)), (idle, 0))
    watch.close()


def slow_reader() -> None:
    """a client that reads late gets every event, in messages that keep a revision whole"""
    watch = Watch(server)
    watch.create(key=b"s", range_end=b"t", prev_kv=True)
    puts = [pb.PutRequest(key=key, value=b"v" * 50000) for key in (b"s1", b"s2", b"s3")]
    txn = pb.TxnRequest(success=[pb.RequestOp(request_put=put) for put in puts])
    revisions = [server.kv.Txn(txn, WAIT_MAX).header.revision for _ in range(40)]
    seen: list[int] = []
    while len(seen) < 3 * len(revisions):
        response = watch.next()
        assert len(response.events) % 3 == 0
        seen += [event.kv.mod_revision for event in response.events]
    equal(seen, sorted(revisions * 3))
    watch.close()


def many_watchers() -> None:
    """200 watchers of one stream are created in order, and each gets the event"""
    watch = Watch(server)
    for _ in range(200):
        watch.send(create_request=pb.WatchCreateRequest(key=b"m"))
    watch.send(cancel_request=pb.WatchCancelRequest(watch_id=0))
    equal([watch.next().watch_id for _ in range(201)], [*range(200), 0])
    server.put(b"m")
    equal(sorted(watch.next().watch_id for _ in range(199)), list(range(1, 200)))
    watch.close()


run(progress_is_true, periodic_progress, slow_reader, many_watchers)
