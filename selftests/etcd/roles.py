# SPDX-License-Identifier: GPL-2.0
"""roles.py KUBERNETES PATRONI KEYS: watches, leases and limits through two gateways with roles."""
import sys
import time

from cases import WAIT_MAX, Server, Watch, equal, pb, run

kubernetes, patroni = Server(sys.argv[1]), Server(sys.argv[2])


def refused_watch() -> None:
    """a refused watch is canceled alone"""
    watch = Watch(kubernetes)
    # Keys that the role cannot read lie between these two.
    keys = b"/registry/w", b"compact_rev_key"
    for key in keys:
        assert not watch.create(key=key).canceled
    for key, end in (b"/service/demo/w", b""), (b"/registry/", b"\0"), (b"\0", b"\0"):
        refusal = watch.create(key=key, range_end=end)
        equal((refusal.watch_id, refusal.created, refusal.canceled), (-1, True, True))
        assert refusal.cancel_reason.endswith("etcdserver: permission denied")
    for key in keys:
        patroni.put(b"/service/demo/w")
        equal([event.kv.key for event in watch.events(kubernetes.put(key))], [key])
    watch.close()


def foreign_lease() -> None:
    """another role's lease looks expired, and does not end a stream of renewals"""
    theirs, ours = (server.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=600), WAIT_MAX).ID
                    for server in (patroni, kubernetes))
    renewals = (pb.LeaseKeepAliveRequest(ID=lease) for lease in (theirs, ours))
    equal({r.ID: r.TTL for r in kubernetes.lease.LeaseKeepAlive(renewals, WAIT_MAX)},
          {theirs: 0, ours: 600})


def long_keys() -> None:
    """keys of 4096 bytes are watched, listed and deleted one by one"""
    a, b, c = (b"/registry/".ljust(4095, b"l") + last for last in (b"a", b"b", b"c"))
    watch = Watch(kubernetes)
    watch.create(key=b)
    revisions = [kubernetes.put(key) for key in (c, a, b)]
    equal([event.kv.key for event in watch.events(revisions[-1])], [b])
    equal(kubernetes.kv.DeleteRange(pb.DeleteRangeRequest(key=b, range_end=c), WAIT_MAX).deleted, 1)
    found = kubernetes.kv.Range(pb.RangeRequest(key=a, range_end=c + b"\0"), WAIT_MAX)
    equal([kv.key for kv in found.kvs], [a, c])
    watch.close()


def large_deletion() -> None:
    """a watcher gets a large deletion as one revision"""
    keys = [b"/registry/many/%07d" % n for n in range(int(sys.argv[3]))]
    many = {"key": b"/registry/many/", "range_end": b"/registry/many0"}
    for at in range(0, len(keys), 128):
        puts = [pb.RequestOp(request_put=pb.PutRequest(key=key)) for key in keys[at:at + 128]]
        kubernetes.kv.Txn(pb.TxnRequest(success=puts), WAIT_MAX)
    watch = Watch(kubernetes)
    watch.create(**many, prev_kv=True)
    began = time.monotonic()
    deletion = kubernetes.kv.DeleteRange(pb.DeleteRangeRequest(**many), WAIT_MAX)
    print(f"{deletion.deleted} keys are deleted after {time.monotonic() - began:.1f} s")
    equal(deletion.deleted, len(keys))
    equal(kubernetes.kv.Range(pb.RangeRequest(**many), WAIT_MAX).count, 0)
    response = watch.next()
    print(f"the watcher has them after {time.monotonic() - began:.1f} s")
    equal(response.cancel_reason, "")
    equal([event.prev_kv.key for event in response.events], keys)
    equal({event.kv.mod_revision for event in response.events}, {deletion.header.revision})
    watch.close()


run(refused_watch, foreign_lease, long_keys, large_deletion)
