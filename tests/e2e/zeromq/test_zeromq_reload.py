"""At SIGHUP the ZeroMQ front takes over new settings, and unchanged entries keep their programs."""

import socket

import zmq
import zmq.auth

from waiting import wait_until
from zeromq_front import SETTINGS, numbered, receive, send_all, stored_values


def watched(bus, kind, address, **options):
    """Return a socket, and one that becomes readable when its connection ends."""
    made = bus.socket(kind, **options)
    hang_ups = made.get_monitor_socket(zmq.EVENT_DISCONNECTED)
    bus._sockets.append(hang_ups)
    made.connect(address)
    return made, hang_ups


def test_entries_come_and_go_while_the_others_keep_their_connections(bus):
    front = bus.front({"subscriber": "archive"}, {}).start()
    kept, removed = front.entries
    pusher, pusher_ends = watched(bus, zmq.PUSH, front.address, immediate=True)
    reader, reader_ends = watched(bus, zmq.SUB, front.address, subscribe=b"")
    _, removed_ends = watched(bus, zmq.SUB, removed["bind"])
    front.wait_connections(1, SUB=1)
    send_all(pusher, numbered(100))
    assert receive(reader, 100) == numbered(100)

    assert front.edit({"group": "workers"}, kept).reload() == ""
    assert [entry["address"] for entry in front.status()["entries"]] == front.addresses
    assert removed_ends.poll(20_000)
    pusher.send(b"next")
    assert reader.recv() == b"next"
    worker = bus.connect(zmq.PULL, front.address)
    while worker.recv() != b"next":
        pass
    assert not pusher_ends.poll(0) and not reader_ends.poll(0)


def test_a_sender_of_a_changed_entry_keeps_its_order_through_an_outage(own_bus, make_cluster):
    cluster = make_cluster(1, settings=SETTINGS).start()
    front = own_bus.front({"subscriber": "archive"}, cluster=cluster).start()
    pusher = own_bus.connect(zmq.PUSH, front.address)
    cluster.kill()
    send_all(pusher, numbered(10))
    front.wait_entry("it has read them", lambda entry: entry["buffered_messages"] == 10)
    assert front.edit({**front.entries[0], "resend": 5}).reload() == ""
    send_all(pusher, numbered(10, start=10))
    front.wait_entry(
        "it has read all", lambda got: (got["resend"], got["buffered_messages"]) == (5, 20)
    )
    cluster.start()
    front.wait_stored(20)
    assert stored_values(cluster, front.topic) == numbered(20)


def test_settings_that_cannot_be_served_change_nothing_and_are_named(bus):
    front = bus.front({"subscriber": "archive"}).start()
    (entry,) = front.entries
    reader, ends = watched(bus, zmq.SUB, front.address, subscribe=b"")
    front.wait_connections(SUB=1)
    assert "subscribr" in front.edit({**entry, "subscribr": "x"}).reload()
    with socket.create_server(("127.0.0.1", bus.ports.take())) as taken:
        address = f"tcp://127.0.0.1:{taken.getsockname()[1]}"
        assert (
            address
            in front.edit({**entry, "resend": 1}, {"bind": address, "subscriber": "oops"}).reload()
        )
    assert [each["name"] for each in bus.cluster.json("topic", front.topic)["subscribers"]] == [
        "archive"
    ]
    assert "keeps its old settings" in front.command("status").stdout
    bus.connect(zmq.PUSH, entry["bind"]).send(b"still served")
    assert reader.recv() == b"still served" and not ends.poll(0)
    assert front.edit(entry).reload() == ""


def test_a_new_list_of_nodes_takes_effect_and_costs_no_connection(own_bus, make_cluster):
    cluster = make_cluster(settings=SETTINGS).start()
    front = own_bus.front({"subscriber": "archive"}, {"group": "g"}, cluster=cluster)
    whole = front.config.read_text()
    # At first the front knows only node 1.
    for node in cluster.nodes[1:]:
        wrong = f":{own_bus.ports.take()}"
        front.config.write_text(front.config.read_text().replace(f":{node.client_port}", wrong))
    front.start()
    pusher, pusher_ends = watched(own_bus, zmq.PUSH, front.address)
    reader, reader_ends = watched(own_bus, zmq.SUB, front.address, subscribe=b"")
    worker, worker_ends = watched(own_bus, zmq.PULL, front.addresses[1])
    pusher.send(b"before")
    assert reader.recv() == worker.recv() == b"before"

    front.config.write_text(whole)
    assert front.reload() == ""
    cluster.node(1).kill()
    pusher.send(b"after")
    assert reader.recv() == worker.recv() == b"after"
    assert not any(ends.poll(0) for ends in (pusher_ends, reader_ends, worker_ends))


def test_new_keys_close_only_the_programs_that_they_no_longer_admit(bus, tmp_path):
    clients = tmp_path / "clients"
    clients.mkdir()
    public, secret = zmq.auth.create_certificates(tmp_path, "front")
    front = bus.front({"curve": {"secret": secret, "clients": str(clients)}})

    def sender(name):
        own_public, own_secret = zmq.auth.load_certificate(tmp_path / f"{name}.key_secret")
        keys = {"curve_publickey": own_public, "curve_secretkey": own_secret}
        server = zmq.auth.load_certificate(public)[0]
        return watched(bus, zmq.PUSH, front.address, curve_serverkey=server, **keys)

    def admit(name):
        zmq.auth.create_certificates(tmp_path, name)
        (tmp_path / f"{name}.key").rename(clients / f"{name}.key")

    admit("stays")
    admit("goes")
    front.start()
    (stays, stays_ends), (_, goes_ends) = sender("stays"), sender("goes")
    front.wait_connections(PUSH=2)
    (clients / "goes.key").unlink()
    admit("comes")
    assert front.reload() == ""
    assert goes_ends.poll(20_000)
    sender("comes")[0].send(b"new")
    stays.send(b"old")
    front.wait_stored(2)
    assert not stays_ends.poll(0)
    wait_until(
        "it refuses the key", lambda: front.status()["entries"][0]["refused_peers"]["wrong_key"]
    )
