"""Compare topics with NATS JetStream, both from asyncio in this process.

Each has three nodes that sync their files, and the client is connected to the leader.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import statistics
import struct
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Any

import nats
from nats.js.api import ConsumerConfig, StorageType

import paxledger
from clusters import Paxledger
from features import VALUE
from nats_cluster import Nats
from option_types import Options
from results import Figures, compared

WORKERS = 8
NAMES = (f"jobs{number}" for number in itertools.count())
Batch = tuple[list[bytes], Callable[[], Awaitable[Any]]]  # the values, and what acknowledges them


class OwnQueue:
    """A topic with one group, from which acknowledged messages go."""

    def __init__(self, topic: paxledger.AsyncTopic) -> None:
        self.topic, self.publish = topic, topic.publish

    async def fill(self, count: int) -> None:
        """Publish `count` messages."""
        await self.topic.publish_many([VALUE] * count)

    async def batches(self, count: int) -> AsyncGenerator[Batch]:
        """What one worker gets, for ever."""
        async with self.topic.subscribe("workers") as member:
            while True:
                messages = await member.fetch(count)
                yield [message.value for message in messages], partial(member.ack, messages)


class NatsQueue:
    """The same with a stream and a durable pull consumer."""

    def __init__(self, stream: Any, name: str) -> None:
        self.stream, self.name, self.publish = stream, name, partial(stream.publish, name)

    async def fill(self, count: int) -> None:
        """Publish `count` messages."""
        for first in range(0, count, 250):
            await asyncio.gather(*(self.publish(VALUE) for _ in range(min(250, count - first))))

    async def batches(self, count: int) -> AsyncGenerator[Batch]:
        """The acknowledgements of a batch are under way together."""

        def ack(messages: list[Any]) -> Any:
            acks = [message.ack_sync(timeout=60) for message in messages]
            return asyncio.gather(*acks) if count > 1 else acks[0]

        member = await self.stream.pull_subscribe_bind("workers", self.name)
        while True:
            messages = await member.fetch(count, timeout=120)
            yield [message.data for message in messages], partial(ack, messages)


Queue = OwnQueue | NatsQueue


@contextlib.asynccontextmanager
async def own_queue(system: Paxledger) -> AsyncIterator[OwnQueue]:
    """An empty one."""
    async with paxledger.AsyncClient(system.address(), timeout=60) as db:
        topic = db.topic(next(NAMES))
        await topic.add_group("workers")
        await topic.retain(until_acked=True)
        yield OwnQueue(topic)
        await topic.delete()


@contextlib.asynccontextmanager
async def nats_queue(system: Nats) -> AsyncIterator[NatsQueue]:
    """An empty one, with a connection to the leader of its stream."""
    name = next(NAMES)
    async with await nats.connect(f"nats://127.0.0.1:{system.ports[1]}") as first:
        stream = first.jetstream(timeout=60)
        made: Any = await stream.add_stream(
            name=name, subjects=[name], num_replicas=3, storage=StorageType.FILE
        )
        await stream.add_consumer(name, ConsumerConfig(durable_name="workers", ack_wait=120))
        port = system.ports[int(made.cluster.leader[1:])]
        async with await nats.connect(f"nats://127.0.0.1:{port}") as leader:
            yield NatsQueue(leader.jetstream(timeout=60), name)
        await stream.delete_stream(name)


@contextlib.asynccontextmanager
async def working(
    queue: Queue,
    workers: int,
    batch: int,
    handle: Callable[[bytes], None] = lambda _: None,
    overlaps: bool = False,
) -> AsyncIterator[Callable[[int], Awaitable[None]]]:
    """Run workers. Give a function that waits for a given number of acknowledgements.

    With `overlaps`, each asks for its next batch while its last acknowledgement is under way.
    """
    done = [0]

    async def confirm(values: list[bytes], ack: Callable[[], Awaitable[Any]]) -> None:
        await ack()
        done[0] += len(values)

    async def work() -> None:
        last: asyncio.Task[None] | None = None
        async with contextlib.aclosing(queue.batches(batch)) as batches:
            async for values, ack in batches:
                if last is not None:
                    await last
                for value in values:
                    handle(value)
                if overlaps:
                    last = asyncio.create_task(confirm(values, ack))
                else:
                    await confirm(values, ack)

    tasks = [asyncio.create_task(work()) for _ in range(workers)]

    async def until(count: int) -> None:
        while done[0] < count:
            await asyncio.sleep(0.005)
            for task in filter(asyncio.Task.done, tasks):
                task.result()

    try:
        yield until
    finally:
        while pending := [task for task in tasks if task.cancel()]:
            await asyncio.wait(pending, timeout=1)


async def publishes(queue: Queue, seconds: float) -> float:
    """Per second, 64 outstanding."""
    begin, count = time.perf_counter(), itertools.count()

    async def publisher() -> None:
        while time.perf_counter() < begin + seconds:
            await queue.publish(VALUE)
            next(count)

    await asyncio.gather(*(publisher() for _ in range(64)))
    return next(count) / (time.perf_counter() - begin)


async def takes(queue: Queue, count: int, batch: int = 1, overlaps: bool = False) -> float:
    """Messages per second that are taken and acknowledged."""
    await queue.fill(count)
    begin = time.perf_counter()
    async with working(queue, WORKERS, batch, overlaps=overlaps) as until:
        await until(count)
        return count / (time.perf_counter() - begin)


async def delay_ms(queue: Queue, seconds: float) -> float:
    """The 99th percentile from when a publish is due until its handler, at 500 per second."""
    delays: list[float] = []
    warm_up, sent = 250, []

    def handle(value: bytes) -> None:
        delays.append(time.perf_counter() - struct.unpack_from("d", value)[0])

    async with working(queue, WORKERS, 1, handle) as until:
        begin = time.perf_counter() + 0.2
        for number in range(warm_up + round(500 * seconds)):
            await asyncio.sleep((due := begin + number / 500) - time.perf_counter())
            sent.append(asyncio.ensure_future(queue.publish(struct.pack("d", due) + VALUE[8:])))
        await asyncio.gather(*sent)
        await until(len(sent))
    return 1000 * statistics.quantiles(delays[warm_up:], n=100)[98]


async def round_trips(queue: Queue, workers: int, count: int) -> float:
    """Jobs per second while each handler causes the next one, so that all but 8 workers idle."""
    left, handled = iter(range(count)), asyncio.Semaphore(0)

    async def publisher() -> None:
        for _ in left:
            await queue.publish(VALUE)
            await handled.acquire()

    async with working(queue, workers, 1, lambda _: handled.release()) as until:
        await asyncio.sleep(0.5)
        begin = time.perf_counter()
        await asyncio.gather(until(count), *(publisher() for _ in range(WORKERS)))
        return count / (time.perf_counter() - begin)


def measure(opening: Any, load: Callable[[Queue], Awaitable[float]]) -> float:
    """Put a load on a new queue."""

    async def run() -> float:
        async with opening as queue:
            return await load(queue)

    return asyncio.run(run())


def against_nats(folder: Path, options: Options) -> Figures:
    """NATS keeps acknowledged messages, which spares it the work of deleting them."""
    single, batched = (100, 800) if options.tiny else (3000, 8000)
    loads: dict[str, Callable[[Queue], Awaitable[float]]] = {
        "publishes per second, 64 outstanding": partial(publishes, seconds=options.seconds),
        "taken and acknowledged per second, one by one": partial(takes, count=single),
        "the same, asking for the next meanwhile": partial(takes, count=single, overlaps=True),
        "the same in batches of 100": partial(takes, count=batched, batch=100),
        "99th percentile from publish to handler, ms": partial(delay_ms, seconds=options.seconds),
    }
    with Paxledger(folder / "own") as own, Nats(folder / "nats") as other:
        own.wait_for_transactions()
        for _, (row, load) in itertools.product(range(options.rounds), loads.items()):
            queues = own_queue(own), nats_queue(other)
            yield from compared(row, measure(queues[0], load), "NATS", measure(queues[1], load))


def idle(folder: Path, options: Options) -> Figures:
    """Further members of the same group."""
    jobs = partial(round_trips, count=100 if options.tiny else 3000)
    with Paxledger(folder / "own") as own:
        own.wait_for_transactions()
        for _ in range(options.rounds):
            many, few = (
                measure(own_queue(own), partial(jobs, workers=WORKERS + n)) for n in (200, 0)
            )
            yield from compared("jobs per second with 200 idle workers", many, "without", few)


def backlog(folder: Path, options: Options) -> Figures:
    """Two clusters, one with a million further messages in its topic."""
    waiting, taken = (1000, 100) if options.tiny else (1_000_000, 5000)

    async def run(full: Paxledger, empty: Paxledger) -> list[tuple[float, float]]:
        async with own_queue(full) as long, own_queue(empty) as short:
            await long.fill(waiting)
            await asyncio.sleep(15)  # for the snapshots and the compression that this causes
            return [
                (await takes(long, taken), await takes(short, taken)) for _ in range(options.rounds)
            ]

    with Paxledger(folder / "full") as full, Paxledger(folder / "empty") as empty:
        full.wait_for_transactions()
        empty.wait_for_transactions()
        for long, short in asyncio.run(run(full, empty)):
            row = f"one by one per second with a backlog of {waiting:,}"
            yield from compared(row, long, "without", short)


def memory(folder: Path, options: Options) -> Figures:
    """Once, for it does not depend on the load of the machine."""
    step = 10 if options.tiny else 10_000

    async def run(own: Paxledger) -> list[float]:
        sizes = []
        async with own_queue(own) as queue, working(queue, 2, 1000) as until:
            for count in range(step, 200 * step + 1, step):
                await queue.fill(step)
                await until(count)
                sizes.append(own.memory_mib())
        return sizes

    with Paxledger(folder / "own", nodes=1) as own:
        own.wait_for_transactions()
        sizes = asyncio.run(run(own))
        row = f"MiB of a node after {200 * step:,} jobs"
        yield from compared(row, sizes[-1], "a tenth", sizes[19])
