"""`Cluster.trace`."""

from __future__ import annotations

import threading

import matplotlib.pyplot as plt
import msgpack
import pytest
import zmq
from lab_cluster import _three, lab_cluster

from paxledger import errors, sim
from paxledger.cluster.local import Cluster
from paxledger.cluster.trace_rows import Cut, Row, joined

__all__ = ["_three", "lab_cluster"]


@pytest.mark.quick
def test_a_trace_has_a_write_up_to_the_kill_and_the_election_after_it(lab_cluster: Cluster) -> None:
    with lab_cluster.client(timeout=30) as db, lab_cluster.trace() as trace:
        db.put("alice", "555-0100")
        with lab_cluster.kill("leader") as fault:
            db.put("alice", "$\\frac{<b>")
        assert lab_cluster.in_sync(timeout=30)
    old = fault.nodes[0]
    events = trace.events
    assert list(events.columns) == list(sim.Event._fields)
    assert events["time"].is_monotonic_increasing
    assert trace.dropped == 0
    assert "Heartbeat" not in set(events["name"])
    faults = events.query("event == 'fault'")
    assert faults[["name", "node"]].to_numpy().tolist() == [["kill", old], ["start", old]]

    first = events.query("commands == 'put alice 555-0100' and name == 'Accept'")
    sent, arrived = first.query("event == 'message'"), first.query("event == 'arrived'")
    assert old in set(sent["node"])
    assert len(arrived) >= 1
    assert set(arrived["id"]) <= set(sent["id"])
    assert {"Prepare", "Promise", "Accepted"} <= set(events["name"])
    applied = events[(events["event"] == "block") & events["commands"].str.contains("frac")]
    assert set(applied["node"]) == {1, 2, 3}
    assert "applies block" in str(trace)

    with pytest.warns(UserWarning, match="the diagram is empty"):
        trace.diagram(1000, 1001)
    figure = trace.diagram(acceptors=True).figure
    figure.canvas.draw()  # It would fail if a value were read as TeX.
    plt.close(figure)


def test_a_full_trace_says_what_it_dropped(lab_cluster: Cluster) -> None:
    trace = lab_cluster.trace(2, limit=5, heartbeats=True)
    with lab_cluster.client() as db:
        for number in range(10):
            db.put("count", str(number))
        db.get("count", node=2)
    with pytest.warns(UserWarning, match=r"incomplete: it dropped \d+ events"):
        trace.close()
    events = trace.events.query("event != 'dropped'")
    assert set(events["node"]) == {2}
    assert len(events) == 6
    assert events.query("event == 'gap'")["id"].sum() == trace.dropped > 10


def test_bad_arguments_are_refused(lab_cluster: Cluster) -> None:
    for arguments in ({"nodes": 4}, {"nodes": []}, {"limit": 0}):
        with pytest.raises(errors.BadRequest):
            lab_cluster.trace(**arguments)
    with pytest.raises(TypeError, match="limit must be a number"):
        lab_cluster.trace(limit="many")


def test_a_trace_may_begin_before_its_nodes_and_ends_with_its_cluster() -> None:
    cluster = Cluster(nodes=1)
    trace = cluster.trace()
    with cluster:
        cluster.client().put("alice", "1")
    events = trace.events
    assert "leader" in set(events["name"])
    assert "put alice 1" in set(events["commands"])


def test_a_trace_has_the_wipe_of_a_node() -> None:
    with Cluster(nodes=1) as cluster, cluster.trace() as trace:
        cluster.stop(1)
        cluster.wipe(1)
    assert trace.events.query("event == 'fault'")["text"].tolist() == ["stop 1", "wipe 1"]


def test_a_trace_that_every_node_refuses_fails_with_their_reason() -> None:
    cluster = Cluster(nodes=1)
    done = threading.Event()

    def refuse(socket: zmq.Socket) -> None:
        while not done.is_set():
            if socket.poll(20):
                peer, packet = socket.recv_multipart()
                version, cluster_id, requests = msgpack.unpackb(packet)
                replies = [[1, each[1], 9, 0, 0, b"", "unknown action", 0] for each in requests]
                socket.send_multipart([peer, msgpack.packb([version, cluster_id, 1, replies])])

    with zmq.Context() as context, context.socket(zmq.ROUTER) as socket:
        socket.linger = 0
        socket.bind(cluster._nodes[1]["client"])
        thread = threading.Thread(target=refuse, args=(socket,))
        thread.start()
        try:
            with pytest.raises(errors.BadRequest, match="unknown action"):
                cluster.trace()
        finally:
            done.set()
            thread.join()
            cluster.close()


def copies(sent: list[float], arrived: list[float], *cuts: Cut) -> list[tuple[str, int]]:
    rows = [Row(time, "message", 1, 2, name="Accept") for time in sent]
    rows += [Row(time, "arrived", 2, 1, name="Accept") for time in arrived]
    return [(row.event, row.id) for row in joined(rows, cuts) if row.event != "message"]


def test_copies_of_a_message_are_paired_with_their_arrivals() -> None:
    assert copies([0, 50], [51]) == [("dropped", 1), ("arrived", 2)]
    assert copies([0, 50], [120, 170]) == [("arrived", 1), ("arrived", 2)]
    assert copies([0], [1, 2]) == [("arrived", 1), ("arrived", 1)]
    assert copies([1], [0]) == [("arrived", 1)]  # The clocks disagree.
    assert copies([0], []) == []  # It may still be on its way.
    assert copies([0, 9], [], Cut((1, 2), 0, 5)) == [("dropped", 1)]
