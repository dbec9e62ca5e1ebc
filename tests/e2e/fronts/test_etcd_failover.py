"""A change of the leader fails no request of a front, and ends no stream."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from waiting import wait_until

WRITERS = 4


@pytest.mark.quick
def test_requests_watches_and_leases_outlive_two_leaders(cluster, make_front, connect):
    writing, watching = connect(make_front(cluster)), connect(make_front(cluster))
    watch = watching.open("Watch/Watch", hasleader="true")
    watch.send(create_request={"key": b"k", "range_end": b"l", "prev_kv": True})
    assert next(watch).created
    lease = writing.call("Lease/LeaseGrant", TTL=600).ID
    renewals = watching.open("Lease/LeaseKeepAlive", hasleader="true")
    finished = threading.Event()
    revisions = []

    def write(key):
        """Updates a key as Kubernetes does; a write that took effect twice fails its compare."""
        revision = term = 0
        while not finished.is_set():
            compare = {"key": key, "target": "MOD", "mod_revision": revision}
            put = {"request_put": {"key": key, "lease": lease}}
            written = writing.call("KV/Txn", compare=[compare], success=[put])
            assert written.succeeded and written.header.raft_term >= term
            revision, term = written.header.revision, written.header.raft_term
            revisions.append(revision)
            assert watching.call("KV/Range", key=key).kvs[0].mod_revision == revision

    def wait_for_writes():
        enough = len(revisions) + 50
        wait_until("writes go on", lambda: len(revisions) > enough or any(w.done() for w in work))

    with ThreadPoolExecutor(WRITERS) as pool:
        work = [pool.submit(write, b"k%d" % number) for number in range(WRITERS)]
        try:
            for _ in range(2):
                wait_for_writes()
                leader = cluster.leader()
                leader.kill()
                renewals.send(ID=lease)
                assert next(renewals).TTL == 600
                wait_for_writes()
                leader.start().wait_ready()
        finally:
            finished.set()
        for writer in work:
            writer.result()

    assert sorted(revisions) == list(range(2, len(revisions) + 2))
    events = watch.events(len(revisions))
    assert [event.kv.mod_revision for event in events] == sorted(revisions)
    assert all(event.prev_kv.version == event.kv.version - 1 for event in events)
