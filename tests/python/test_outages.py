"""What calls do while no node answers, and afterwards."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
from coordination_fixtures import LONG, SOON

import paxledger
from cluster_fixtures import MakeCluster
from waiting import scaled, wait_until


def test_a_release_that_failed_is_repeated(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    db, closing = (paxledger.Client(cluster.endpoints, timeout=scaled(1)) for _ in range(2))
    with db, closing, ThreadPoolExecutor(5) as pool:
        locks = db.lock("a", LONG), db.election("b", LONG).lead("me"), closing.lock("c", LONG)
        assert all(lock.acquire() for lock in locks)
        db.topic("t").publish("m")
        subscription = db.topic("t").subscribe(group="g", ttl=LONG)
        message = subscription.next(SOON)
        assert message is not None
        releases = [db.lease(LONG).revoke, message.release, *(lock.release for lock in locks)]
        cluster.stop()
        for _ in range(2):
            for call in [pool.submit(release) for release in releases]:
                assert isinstance(call.exception(), paxledger.Error)
        closing.close()
        with pytest.raises(paxledger.ShuttingDown, match="will expire"):
            releases.pop()()

        cluster.start()
        wait_until("the client revokes by itself", lambda: len(db.leases(timeout=SOON)) == 1)
        for release in releases:
            release()
