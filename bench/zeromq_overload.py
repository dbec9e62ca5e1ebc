"""What the ZeroMQ front keeps, and its memory, when more comes than it can pass on."""

from __future__ import annotations

import time
from pathlib import Path

from cluster import Server
from clusters import Paxledger, wait_for
from native_load import ZEROMQ_OVERLOAD, NativeLoad, command_of, native_load
from option_types import Options
from results import OWN, Figure, Figures, compared
from turns import rounds_of
from zeromq_servers import PROXY, Relay, front, peak_mib, processor_seconds, proxy

BURST_RATE = 200_000  # messages per second
LARGE_BYTES = 2_000_000
LARGE_MESSAGES = 10  # A stalled reader is behind by more than the kernel's buffers hold.
# Linux may let the buffer of a socket grow to 32 MB. The readers share one machine, and would use
# up its memory for TCP.
READER_BUFFER_BYTES = 128 << 10
IDLE_CORES = 0.05
IDLE_SECONDS = 0.5


def overload(relay: Relay, name: str, **options: object) -> list[str]:
    """Return the command of a load that goes through a relay."""
    return command_of(ZEROMQ_OVERLOAD, name, **relay.addresses(), **options)


def wait_until_idle(server: Server) -> None:
    """Wait until a server has read and written all that it can."""

    def is_idle() -> bool:
        before = processor_seconds(server)
        time.sleep(IDLE_SECONDS)
        return processor_seconds(server) - before < IDLE_CORES * IDLE_SECONDS

    wait_for(is_idle, f"{server.name} is idle")


def lost_in_outage(load: NativeLoad, relay: Relay, nodes: Paxledger) -> float:
    """Let a load send while all nodes are down, and read when they are back."""
    for node in nodes.ports:
        nodes.kill(node)
    load.step()
    wait_until_idle(relay.server)
    for node in nodes.ports:
        nodes.start(node)
    return load.step()


def burst(folder: Path, options: Options) -> Figures:
    """A PUB socket sends at a fixed rate, and drops what does not fit into its queue."""
    sizes = {"messages": options.burst, "rate": BURST_RATE}

    def lost_by_front(place: Path) -> float:
        with (
            front(place, subscriber="reader") as (relay, nodes),
            native_load(overload(relay, "burst", **sizes)) as load,
        ):
            return lost_in_outage(load, relay, nodes)

    def lost_by_proxy(place: Path) -> float:
        with proxy(place, "burst") as relay, native_load(overload(relay, "burst", **sizes)) as load:
            load.step()
            return load.step()

    row = f"kept of a PUB burst of {options.burst:,} at {BURST_RATE:,} a second, %"
    for lost in rounds_of({OWN: lost_by_front, PROXY: lost_by_proxy}, folder, options):
        own, other = (100 * (1 - lost[name] / options.burst) for name in (OWN, PROXY))
        yield from compared(row, own, PROXY, other)


def crowds(folder: Path, options: Options) -> Figures:
    """Many sockets with large messages: readers that stall, and senders that all send at once."""
    readers, senders = options.crowd, options.crowd // 2

    def slow_readers(place: Path) -> tuple[float, float]:
        sizes = {"readers": readers, "messages": LARGE_MESSAGES, "bytes": LARGE_BYTES, "queue": 1}
        with (
            front(place) as (relay, _),
            native_load(
                overload(relay, "slow-readers", buffer=READER_BUFFER_BYTES, **sizes)
            ) as load,
        ):
            load.step()
            wait_until_idle(relay.server)
            lost = load.step()
            return peak_mib(relay.server), lost

    def large_senders(place: Path) -> tuple[float, float]:
        sizes = {"senders": senders, "bytes": LARGE_BYTES}
        with (
            front(place, subscriber="reader") as (relay, nodes),
            native_load(overload(relay, "large-senders", **sizes)) as load,
        ):
            lost = lost_in_outage(load, relay, nodes)
            return peak_mib(relay.server), lost

    cases = {
        f"{readers} stalled readers of 2 MB": slow_readers,
        f"{senders} senders of 2 MB": large_senders,
    }
    for found in rounds_of(cases, folder, options):
        for title in cases:
            peak, lost = found[title]
            yield Figure(f"{title}: peak memory of the front, MiB", peak)
            yield Figure(f"{title}: lost messages", lost)
