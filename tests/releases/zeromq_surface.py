"""The routes, JSON fields and metrics of the ZeroMQ front, as facts for `surface.py`."""

import json

import zmq

from answer_surface import Facts, http_facts
from folder import Folder
from waiting import scaled, wait_until

# These have samples only while a program is connected, or after some seconds.
LATE_METRICS = {"paxledger_subscriber_readers{topic}", "paxledger_zeromq_connections{type}"}


def facts(folder: Folder) -> Facts:
    """Adds a front to the running cluster of `folder`, and leaves it running."""
    entries = [{"topic": "scans", "subscriber": "archive"}, {"topic": "work", "group": "workers"}]
    entries = [each | {"bind": f"tcp://{folder.free_address()}"} for each in entries]
    http = folder.free_address()
    file = folder.path / "cluster.yaml"
    added = {"history": "keep", "zeromq": entries, "zeromq_http": http}
    file.write_text(json.dumps(json.loads(file.read_text()) | added))
    folder.json("up")

    with zmq.Context() as context, context.socket(zmq.REQ) as sender:
        sender.rcvtimeo, sender.linger = int(scaled(20_000)), 0
        sender.connect(entries[0]["bind"])
        sender.send(b"m")
        sender.recv()
        wait_until("all metrics", lambda: set(http_facts(http)["metrics"]) >= LATE_METRICS, 60)
        return {f"zeromq {name}": found for name, found in http_facts(http).items()}
