"""Compare topics with Kafka and NATS JetStream, with clients in C++, Java and Go.

Each measurement has new servers. A program publishes all messages, and then they are read up to
three times. It fails unless each reading has all messages in their order.
"""

from __future__ import annotations

import json
import random
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

from background import wait_until_quiet
from clusters import Paxledger, System
from doc_tables import BUS_STEPS
from kafka_cluster import JAVA, Kafka
from native_load import CLIENT_LOAD, KAFKA_PRODUCER, NATS_LOAD, command_of, native_load
from nats_cluster import Nats
from option_types import Options
from results import OWN, Figure, Figures
from turns import rounds_of

CONTENTS_BYTES = 64 << 20  # more than any compressor remembers
WARM_UP_BYTES_MAX = 256_000_000
LARGE_SIZES = {"1 MB": 1_000_000, "16 MB": 16_000_000}
# Three nodes share one disk here, so the default budget would be too small for the long loads.
SETTINGS = "limits: {message_bytes: 1000GB}"


class Stream(NamedTuple):
    """The messages of a load. Each is its number, and then a piece of the file `contents`."""

    messages: int
    size: int
    contents: Path
    steps: int = len(BUS_STEPS)

    def command(self, program: Path, load: str, **more: object) -> list[str]:
        """Return the command line of a load with these messages."""
        return command_of(
            program, load, messages=self.messages, bytes=self.size, contents=self.contents, **more
        )


class Result(NamedTuple):
    """What the steps have taken on one system."""

    per_second: dict[str, float]
    processor_us: dict[str, float]  # of all servers, for a message, with the work that follows
    memory_mib: float


def json_records(draw: random.Random) -> Iterator[bytes]:
    """Yield readings of instruments, of about 250 bytes each."""
    while True:
        record = {
            "instrument": f"{draw.choice(['roof', 'cellar', 'dome', 'lab'])}-{draw.randrange(40)}",
            "time": f"2026-03-{draw.randrange(1, 29):02}T{draw.randrange(86_400_000):08}Z",
            "run": f"{draw.getrandbits(64):016x}",
            "state": draw.choice(["ok", "ok", "ok", "calibrating", "saturated"]),
            "unit": "kelvin",
            "values": [round(draw.gauss(290, 5), 3) for _ in range(12)],
        }
        yield json.dumps(record).encode()


def write_contents(folder: Path, kind: str) -> Path:
    """Write the bytes that messages are cut from: `random` or `JSON`."""
    draw = random.Random(1)
    contents = bytearray(draw.randbytes(CONTENTS_BYTES) if kind == "random" else b"")
    records = json_records(draw)
    while len(contents) < CONTENTS_BYTES:
        contents += next(records)
    file = folder / kind
    file.write_bytes(contents)
    return file


def run_steps(system: System, commands: list[tuple[list[str], int]], messages: int) -> Result:
    """Run each command for its number of steps. The servers finish their work after each step."""
    per_second, processor_us = {}, {}
    steps = iter(BUS_STEPS)
    for command, count in commands:
        with native_load(command) as load:
            for step in [next(steps) for _ in range(count)]:
                wait_until_quiet(system)
                before = sum(system.processor_seconds().values())
                per_second[step] = messages / load.step()
                wait_until_quiet(system)
                used = sum(system.processor_seconds().values()) - before
                processor_us[step] = 1e6 * used / messages
    return Result(per_second, processor_us, system.memory_mib())


def load_of_nodes(nodes: Paxledger, stream: Stream) -> list[str]:
    """Return the command that runs the steps on these nodes."""
    file = nodes.cluster.config
    return stream.command(CLIENT_LOAD, "bus", file=file, topic="bench", steps=stream.steps)


def on_nodes(folder: Path, stream: Stream) -> Result:
    """The client gets all nodes."""
    with Paxledger(folder, settings=SETTINGS) as nodes:
        return run_steps(nodes, [(load_of_nodes(nodes, stream), stream.steps)], stream.messages)


def on_kafka(folder: Path, stream: Stream) -> Result:
    """Each load runs once before on another topic, so that Java has compiled it."""
    warm_up = min(stream.messages, WARM_UP_BYTES_MAX // stream.size)
    with Kafka(folder / "kafka") as kafka:
        servers = kafka.address(*kafka.ports)
        producer = stream.command(KAFKA_PRODUCER, "publish", servers=servers, warm_up=warm_up)
        reads = stream.steps - 1
        readers = [*JAVA, "Readers", servers, *map(str, (stream.messages, warm_up, reads))]
        return run_steps(kafka, [(producer, 1), (readers, reads)], stream.messages)


def on_nats(folder: Path, stream: Stream) -> Result:
    """The client connects to the leader of the stream, or of the consumer."""
    with Nats(folder / "nats") as nats:
        load = command_of(
            NATS_LOAD, "bus", servers=nats.address(*nats.ports), messages=stream.messages
        )
        return run_steps(nats, [(load, stream.steps)], stream.messages)


SYSTEMS = {OWN: on_nodes, "Kafka": on_kafka, "NATS": on_nats}


def compare(
    title: str, stream: Stream, peers: list[str], folder: Path, options: Options
) -> Figures:
    """Measure Paxledger and these peers in turns."""
    cases: dict[str, Callable[[Path], Result]] = {
        name: partial(SYSTEMS[name], stream=stream) for name in (OWN, *peers)
    }
    for found in rounds_of(cases, folder, options):
        for name in cases:
            result = found[name]
            for step, rate in result.per_second.items():
                yield Figure(f"{title}: {step}, per second", rate, name)
                yield Figure(f"{title}: {step}, the servers' µs", result.processor_us[step], name)
            yield Figure(f"{title}: memory of a server afterwards, MiB", result.memory_mib, name)


def against_peers(folder: Path, options: Options) -> Figures:
    """NATS compresses nothing, so it takes part only once."""
    for kind in options.contents or ("random", "JSON"):
        stream = Stream(options.messages, 256, write_contents(folder, kind))
        peers = [
            name for name in options.peers if name != "none" and (name, kind) != ("NATS", "JSON")
        ]
        yield from compare(f"{options.messages:,} {kind} messages", stream, peers, folder, options)


def large(folder: Path, options: Options) -> Figures:
    """Publish and replay as many bytes as `native` does, in large messages."""
    contents = write_contents(folder, "random")
    peers = [name for name in options.peers if name == "Kafka"]
    for name, size in LARGE_SIZES.items():
        stream = Stream(max(256 * options.messages // size, 2), size, contents, steps=2)
        yield from compare(f"messages of {name}", stream, peers, folder, options)


def long_backlog(folder: Path, options: Options) -> Figures:
    """Compare nodes that have many waiting jobs with nodes that have a hundredth of them."""
    contents = write_contents(folder, "random")
    for name, jobs in ((OWN, options.backlog), ("a hundredth", options.backlog // 100)):
        title = f"{options.backlog:,} waiting jobs of 100 bytes"
        with Paxledger(folder / name.replace(" ", "-"), settings=SETTINGS) as nodes:
            load = load_of_nodes(nodes, Stream(jobs, 100, contents, steps=1))
            filled = run_steps(nodes, [(load, 1)], jobs)
            yield Figure(f"{title}: memory of a node, MiB", filled.memory_mib, name)
            for _ in range(options.rounds):
                yield Figure(f"{title}: the start of the nodes, ms", nodes.restart_ms(), name)
                yield Figure(f"{title}: memory after a start, MiB", nodes.memory_mib(), name)
