"""Time calls that each wait for their answer, so that no batch helps them."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path

import paxledger
from features import nodes_of
from option_types import Options
from results import Figure
from turns import Rounds

VALUE = b"v" * 256


def per_second(call: Callable[[], object], seconds: float) -> float:
    """Repeat a call for some time."""
    began = time.perf_counter()
    count = 0
    while time.perf_counter() - began < seconds:
        call()
        count += 1
    return count / (time.perf_counter() - began)


def lone(folder: Path, options: Options) -> Rounds:
    """A job is a publish, its take and its acknowledgement."""
    with nodes_of(folder / "own", options) as system:
        system.wait_for_transactions()
        with paxledger.Client(system.address(), timeout=30, codec="bytes") as db:
            news, jobs = db.topic("news"), db.topic("jobs")
            with jobs.subscribe("workers") as member:

                def job() -> None:
                    jobs.publish(VALUE)
                    message = member.next(timeout=30)
                    assert message
                    message.ack()

                calls = {
                    "lone puts": lambda: db.put("key", VALUE),
                    "lone publishes": lambda: news.publish(VALUE),
                    "lone jobs": job,
                }
                for _ in range(options.rounds):
                    yield [
                        Figure(f"{name} per second", per_second(call, options.seconds))
                        for name, call in calls.items()
                    ]
