"""The nodes do not work for clients of the front that have gone."""

import contextlib
import re

import pytest

from etcd_front import encode
from waiting import wait_until

READS = [
    ("kv/range", {"key": b"k"}),
    ("kv/range", {"key": b"k", "revision": 1}),
    ("kv/txn", {"success": [{"request_range": {"key": b"k"}}]}),
    ("lease/leases", {}),
    ("watch", {"create_request": {"key": b"k"}}),
]
COPIES = 50


def metric(server, name):
    return sum(map(float, re.findall(rf"^{name}\S* (.+)", server.http("/metrics")[1], re.M)))


@pytest.mark.quick
def test_their_reads_are_not_sent_after_an_outage(make_cluster, make_front):
    cluster = make_cluster(1).start()
    node, front = cluster.node(1), make_front(cluster, "--timeout=60s")
    node.kill()
    count = len(READS) * COPIES
    with contextlib.ExitStack() as clients:
        for method, request in READS * COPIES:
            client = clients.enter_context(contextlib.closing(front.connect()))
            client.request("POST", f"/v3/{method}", encode(request))
        wait_until("all have begun", lambda: metric(front, "grpc_server_started_total") == count)
    wait_until("all have gone", lambda: metric(front, "grpc_server_handled_total") == count)
    node.start()
    front.call("kv/put", key=b"k")
    assert front.call("kv/range", key=b"k")["count"] == 1
    assert 0 < metric(node, "paxledger_reads_total") < COPIES
