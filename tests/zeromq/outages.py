"""The two episodes of the fault test in which the journal has the only copy of much data.

They also check the promises that leave no trace in the record: that the front reads on while the
nodes are down, that it stops at its bound and says so, and that a stalled subscriber delays nobody.
"""

from __future__ import annotations

import json
import time
from pathlib import Path
from typing import Any

from accounting.record import Kind
from episodes import killed
from mixed_bus import PATIENCE_S, Bus
from waiting import wait_until

BULK_BYTES = 1 << 16
BULK_BATCHES = 5
BULK_BATCH = 128  # messages; together, the batches have 40 MiB
FILLER_BYTES = 8_000_000
NAMED, PLAIN = "bulk-pyzmq-sub-named", "bulk-pyzmq-sub"


def play_crash_in_outage(bus: Bus) -> None:
    """Kill the front while all nodes are down, when it has read 40 MiB from a PUB socket."""
    with killed(bus, bus.cluster.nodes):
        _publish_bulk(bus)
        bus.note(Kind.FRONT_KILL, "kill the front")
        bus.fronts.newest.kill()
        bus.fronts.start()
    bus.cluster.wait_serving(timeout=PATIENCE_S)
    _await_bulk(bus, NAMED)
    bus.settle()


def play_long_outage(bus: Bus, seconds: float) -> None:
    """Keep all nodes down for longer than a session lasts, while one entry fills its journal."""
    _await_bulk_sockets(bus)
    bus.peers[PLAIN].pause()
    bus.note(Kind.PROGRAM_STALL, "pause", PLAIN)
    bus.burst(10)
    with killed(bus, bus.cluster.nodes):
        time.sleep(seconds / 2)
        first = len(bus.peers["bulk-pyzmq-pub"].record.events)
        _publish_bulk(bus)
        _fill_journal(bus)
        time.sleep(seconds / 2)
        wait_until("status says that the front is paused", lambda: _is_paused(bus), PATIENCE_S)
        assert _unread_bytes(bus.participants.bulk_address) > 0, "the front has read everything"
    bus.cluster.wait_serving(timeout=PATIENCE_S)
    _await_bulk(bus, NAMED)
    bus.peers[PLAIN].resume()
    _await_bulk(bus, PLAIN, first)
    bus.settle()


def _bulk_entry(bus: Bus) -> dict[str, Any]:
    report = wait_until("the front reports", bus.fronts.report, PATIENCE_S)
    address = bus.participants.bulk_address
    return next(entry for entry in report["entries"] if entry["address"] == address)


def _await_bulk_sockets(bus: Bus) -> None:
    """They have no steady traffic that would show that they are connected."""

    def are_connected() -> bool:
        entries = [each for each in bus.fronts.report()["entries"] if each["topic"] == "bulk"]
        counts = [count for each in entries for count in each["connections"].values()]
        return sum(counts) == len(bus.topics["bulk"].programs)

    wait_until("the programs of the topic bulk are connected", are_connected, PATIENCE_S)


def _publish_bulk(bus: Bus) -> None:
    """Send each batch once the front has read the last, so that no queue of PUB overflows."""
    _await_bulk_sockets(bus)
    read = _bulk_entry(bus)["buffered_messages"]
    for _ in range(BULK_BATCHES):
        for _ in range(BULK_BATCH):
            bus.peers["bulk-pyzmq-pub"].send_large(BULK_BYTES)
        read += BULK_BATCH
        wait_until(
            f"the front has read {read} messages while the nodes are down",
            lambda read=read: _bulk_entry(bus)["buffered_messages"] >= read,
            PATIENCE_S,
        )


def _fill_journal(bus: Bus) -> None:
    """Send with PUSH until the entry has stopped reading, and one message more."""
    pusher = bus.peers["bulk-pyzmq-push"]
    while not (before := _bulk_entry(bus))["paused"]:
        assert before["buffered_bytes"] <= bus.fronts.report()["journal_bytes_max"]
        pusher.send_large(FILLER_BYTES)

        def has_read_or_paused(count: int = before["buffered_messages"]) -> bool:
            entry = _bulk_entry(bus)
            return bool(entry["paused"] or entry["buffered_messages"] > count)

        wait_until("the front reads on, or pauses", has_read_or_paused, PATIENCE_S)
    pusher.send_large(FILLER_BYTES)


def _await_bulk(bus: Bus, reader: str, first_published: int = 0) -> None:
    """Wait until a reader has all messages, those of PUB from one of its events on."""

    def has_all() -> bool:
        due = bus.peers["bulk-pyzmq-pub"].record.sent(first_published)
        due += bus.peers["bulk-pyzmq-push"].record.sent()
        got = {event.frames for event in bus.peers[reader].record.received()}
        missing = [event.frames[0] for event in due if event.frames not in got]
        assert not bus.peers[reader].has_crashed, "it has ended"
        entries = [each for each in bus.fronts.report()["entries"] if each["topic"] == "bulk"]
        assert not missing, f"it lacks {len(missing)} messages, such as {missing[:3]}: {entries}"
        return True

    wait_until(f"{reader} gets everything", has_all, PATIENCE_S, interval=0.2)


def _is_paused(bus: Bus) -> bool:
    status = json.loads(bus.cluster.command("status", "-o", "json").stdout)
    texts = [each["text"] for each in status["attention"] if each["kind"].startswith("zeromq")]
    assert any("stopped reading" in text for text in texts), status["attention"]
    return True


def _unread_bytes(address: str) -> int:
    """Return what waits in the kernel for the one who has bound an address."""
    port = f":{int(address.rsplit(':', 1)[1]):04X}"
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()]
    return sum(int(row[4].split(":")[1], 16) for row in rows if row[1].endswith(port))
