"""Measure the ZeroMQ front beside zmq_proxy, NATS JetStream, Kafka and Paxledger's own client.

Every measurement has new servers, and no others run meanwhile. So none inherits the memory, the
snapshots or the compression of another. Each load fails unless all its messages arrive once.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from background import wait_until_quiet
from bus_native import Stream, write_contents
from cluster import Server
from clusters import Paxledger
from kafka_cluster import JAVA, Kafka
from native_load import (
    CLIENT_LOAD,
    KAFKA_PRODUCER,
    NATS_LOAD,
    ZEROMQ_LOAD,
    command_of,
    native_load,
    seconds_of,
)
from nats_cluster import Nats
from option_types import Options
from results import OWN, Figure, Figures, compared
from turns import rounds_of
from zeromq_servers import PROXY, TOPIC, front, make_keys, peak_mib, processor_seconds, proxy

STEADY_RATE = 1000  # messages per second
WORKERS = 4


class Flow(NamedTuple):
    """What a stream of messages has taken."""

    per_second: float
    processor_us: float  # of the observed servers, for a message


def flow_of(command: list[str], messages: int, observed: list[Server]) -> Flow:
    """Run a load of one step."""
    with native_load(command) as load:
        before = sum(map(processor_seconds, observed))
        seconds = load.step()
        used = sum(map(processor_seconds, observed)) - before
    return Flow(messages / seconds, 1e6 * used / messages)


def flood(folder: Path, options: Options) -> Figures:
    """One sender and one reader, both as fast as they can."""
    messages = options.messages
    one_reader = {"messages": messages, "readers": 1, "rate": 0}

    def through_front(place: Path) -> Flow:
        with front(place, subscriber="reader") as (relay, _):
            return flow_of(relay.load("flood", **one_reader), messages, [relay.server])

    def through_proxy(place: Path) -> Flow:
        with proxy(place, "flood") as relay:
            return flow_of(relay.load("flood", **one_reader), messages, [relay.server])

    def through_nats(place: Path, reader: str) -> Flow:
        with Nats(place / "nats") as nats:
            servers = nats.address(*nats.ports)
            load = command_of(NATS_LOAD, "flood", servers=servers, messages=messages, reader=reader)
            return flow_of(load, messages, [])

    cases: dict[str, Callable[[Path], Flow]] = {
        OWN: through_front,
        "NATS": partial(through_nats, reader="durable"),
        "NATS, no place": partial(through_nats, reader="ordered"),
        PROXY: through_proxy,
    }
    title = f"a flood of {messages:,}"
    rates = {
        "NATS": "messages per second from PUSH to a named subscriber",
        "NATS, no place": "the same against a consumer that stores no place",
        PROXY: "the same against a proxy that stores nothing",
    }
    for found in rounds_of(cases, folder, options):
        own = found[OWN]
        for other, row in rates.items():
            yield from compared(f"{title}: {row}", own.per_second, other, found[other].per_second)
        row = f"{title}: the front's processor time for a message, µs"
        yield from compared(row, own.processor_us, PROXY, found[PROXY].processor_us)


def curve(folder: Path, options: Options) -> Figures:
    """The same flood, with CURVE on both sides of the front, and without."""
    one_reader = {"messages": options.messages, "readers": 1, "rate": 0}

    def per_second(place: Path, has_keys: bool) -> float:
        entry, keys = make_keys(place) if has_keys else (None, {})
        with front(place, curve=entry, subscriber="reader") as (relay, _):
            return float(options.messages / seconds_of(relay.load("flood", **one_reader, **keys)))

    cases = {
        OWN: partial(per_second, has_keys=True),
        "without": partial(per_second, has_keys=False),
    }
    row = f"messages per second in a flood of {options.messages:,} with CURVE"
    for found in rounds_of(cases, folder, options):
        yield from compared(row, found[OWN], "without", found["without"])


def workers(folder: Path, options: Options) -> Figures:
    """One sender as fast as it can, while several workers share its messages."""
    jobs = Stream(options.jobs, 256, write_contents(folder, "random"))

    def through_front(place: Path) -> float:
        with front(place, group="workers") as (relay, _):
            load = jobs.command(ZEROMQ_LOAD, "workers", workers=WORKERS, **relay.addresses())
            return seconds_of(load)

    def through_kafka(place: Path) -> float:
        with Kafka(place / "kafka") as kafka:
            servers = kafka.address(*kafka.ports)
            publish = jobs.command(
                KAFKA_PRODUCER, "publish", servers=servers, warm_up=jobs.messages
            )
            share = [*JAVA, "Workers", servers, *map(str, (jobs.messages, jobs.messages, WORKERS))]
            with native_load(publish) as producer, native_load(share) as members:
                wait_until_quiet(kafka)
                members.begin_step()
                producer.step()
                return members.end_step()

    row = f"{jobs.messages:,} jobs from PUSH to {WORKERS} PULL workers, per second"
    for seconds in rounds_of({OWN: through_front, "Kafka": through_kafka}, folder, options):
        yield from compared(
            row, jobs.messages / seconds[OWN], "Kafka", jobs.messages / seconds["Kafka"]
        )


def requests(folder: Path, options: Options) -> Figures:
    """One blocking call after another. The figures are means."""
    sizes = {"messages": options.requests, "warm_up": options.requests // 4}

    def mean_ms(command: list[str]) -> float:
        return float(1000 * seconds_of(command) / options.requests)

    def client_load(nodes: Paxledger, load: str, **others: object) -> list[str]:
        return command_of(CLIENT_LOAD, load, file=nodes.cluster.config, **others)

    def publish(place: Path, is_native: bool) -> float:
        with front(place) as (relay, nodes):
            native = client_load(nodes, "publish", topic=TOPIC, **sizes)
            taken = mean_ms(native if is_native else relay.load("publish", **sizes))
            seconds_of(client_load(nodes, "replay", topic=TOPIC, messages=sum(sizes.values())))
            return taken

    def request(place: Path) -> float:
        with front(place, group="workers") as (relay, _):
            return mean_ms(relay.load("request", **sizes))

    def put(place: Path) -> float:
        with front(place) as (_, nodes):
            return mean_ms(client_load(nodes, "put", key="key", **sizes))

    def proxied_request(place: Path) -> float:
        with proxy(place, "request") as relay:
            return mean_ms(relay.load("request", **sizes))

    cases: dict[str, Callable[[Path], float]] = {
        "by REQ": partial(publish, is_native=False),
        "in C++": partial(publish, is_native=True),
        "request": request,
        "a put": put,
        PROXY: proxied_request,
    }
    for found in rounds_of(cases, folder, options):
        yield from compared("a publish by REQ, ms", found["by REQ"], "in C++", found["in C++"])
        yield from compared(
            "a request and its reply, ms", found["request"], "a put", found["a put"]
        )
        row = "the same against a proxy that stores nothing, ms"
        yield from compared(row, found["request"], PROXY, found[PROXY])


def subscribers(folder: Path, options: Options) -> Figures:
    """SUB sockets without a name at one entry, in a flood and at a steady rate."""

    def nodes_us(place: Path, readers: int, messages: int, rate: int) -> float:
        with front(place) as (relay, nodes):
            load = relay.load("flood", messages=messages, readers=readers, rate=rate)
            return flow_of(load, messages, list(nodes.servers.values())).processor_us

    flooded = options.messages // 2
    loads = {
        f"in a flood of {flooded:,}": partial(nodes_us, messages=flooded, rate=0),
        f"at {STEADY_RATE:,} a second": partial(
            nodes_us, messages=options.requests, rate=STEADY_RATE
        ),
    }
    for title, load in loads.items():
        cases = {OWN: partial(load, readers=options.readers), "one": partial(load, readers=1)}
        row = f"the nodes' µs for a message with {options.readers} subscribers, {title}"
        for found in rounds_of(cases, folder, options):
            yield from compared(row, found[OWN], "one", found["one"])


def backlog(folder: Path, options: Options) -> Figures:
    """A named subscriber stalls at its first message, and catches up when all are stored."""

    def peaks_mib(place: Path, messages: int) -> tuple[float, float]:
        with (
            front(place, subscriber="reader") as (relay, nodes),
            native_load(relay.load("stall", messages=messages, readers=1)) as load,
        ):
            load.step()
            waiting = max(map(peak_mib, nodes.servers.values()))
            load.step()
            return waiting, max(map(peak_mib, nodes.servers.values()))

    cases = {
        OWN: partial(peaks_mib, messages=options.backlog),
        "a tenth": partial(peaks_mib, messages=options.backlog // 10),
    }
    rows = (
        f"peak memory of a node with a backlog of {options.backlog:,}, MiB",
        "the same once the subscriber has caught up, MiB",
    )
    for found in rounds_of(cases, folder, options):
        for row, long, short in zip(rows, found[OWN], found["a tenth"], strict=True):
            yield from compared(row, long, "a tenth", short)


def stalled(folder: Path, options: Options) -> Figures:
    """SUB sockets without a name stall at different places of a flood, and then catch up."""
    messages = options.messages // 2

    def front_mib(place: Path) -> float:
        with (
            front(place) as (relay, _),
            native_load(relay.load("stall", messages=messages, readers=options.readers)) as load,
        ):
            load.step()
            load.step()
            return peak_mib(relay.server)

    readers = f"{options.readers} stalled subscribers in a flood of {messages:,}"
    for found in rounds_of({OWN: front_mib}, folder, options):
        yield Figure(f"peak memory of the front with {readers}, MiB", found[OWN])
