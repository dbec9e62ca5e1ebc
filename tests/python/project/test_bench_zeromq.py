"""The native loads of `scripts/bench` run, and notice a message that is lost or doubled."""

from __future__ import annotations

import subprocess
import sys
import threading

import pytest
import zmq

from cluster import ROOT

sys.path.insert(0, str(ROOT / "bench"))
import command_line  # noqa: E402
import prerequisites  # noqa: E402
import runner  # noqa: E402
from clusters import new_folder  # noqa: E402
from native_load import ZEROMQ_LOAD, command_of, seconds_of  # noqa: E402

pytestmark = pytest.mark.long  # They build programs in C++, NATS and Kafka.


# The kernel counts processor time in ticks, and a replay of fewer messages may take less than one.
@pytest.mark.parametrize("words", ["--zeromq", "--bus native --messages 100000"])
def test_every_part_yields_its_figures(words):
    _, (run,) = command_line.parse([*words.split(), "--tiny"])
    prerequisites.prepare(run)
    for part in run.parts:
        with new_folder() as folder:
            figures = list(runner.function_named(part.function)(folder, run.options))
        assert figures, part.name
        for figure in figures:
            assert (figure.value == 0) == figure.row.endswith("lost messages"), figure


@pytest.mark.parametrize(("copies", "wrong", "before"), [(0, 6, 4), (2, 5, 5)])
def test_a_flood_fails_unless_each_message_arrives_once(copies, wrong, before, capfd):
    subprocess.run([ROOT / "scripts/build", "release", ZEROMQ_LOAD.name], check=True)

    def forward(inward, outward):
        number = 0
        while number < wrong:  # The load ends there, and may never send the rest.
            message = inward.recv()
            number = int.from_bytes(message[:8], "big")
            for _ in range(copies if number == 5 else 1):
                outward.send(message)

    with (
        zmq.Context() as context,
        context.socket(zmq.PULL) as inward,
        context.socket(zmq.PUB) as outward,
    ):
        inward.rcvtimeo = 20_000
        addresses = {
            name: f"tcp://127.0.0.1:{socket.bind_to_random_port('tcp://127.0.0.1')}"
            for name, socket in (("in", inward), ("out", outward))
        }
        relay = threading.Thread(target=forward, args=(inward, outward))
        relay.start()
        flood = command_of(ZEROMQ_LOAD, "flood", **addresses, messages=10, readers=1, rate=0)
        with pytest.raises(RuntimeError, match="has ended with 1"):
            seconds_of(flood)
        relay.join()
    assert f"{wrong} came after {before}" in capfd.readouterr().err
