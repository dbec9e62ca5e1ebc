"""Bluesky's Publisher or RemoteDispatcher: peer.py pub|sub ADDRESS.

The publisher runs one scan of a simulated detector for each line of its input. Both report a
document as two frames, its name and its uid (tests/zeromq/README.md).
"""

import sys
import time

from bluesky import RunEngine
from bluesky.callbacks.zmq import Publisher, RemoteDispatcher


def report(event: str, name: str, document: dict[str, str]) -> None:
    text = f"{name.encode().hex()},{document['uid'].encode().hex()}"
    sys.stdout.write(f"{time.time_ns() // 1_000_000} {event} {text}\n")
    sys.stdout.flush()


def publish(address: str) -> None:
    from bluesky.plans import count
    from ophyd.sim import det

    engine = RunEngine()
    engine.subscribe(lambda name, document: report(">", name, document))
    engine.subscribe(Publisher(address))
    for _ in sys.stdin:
        engine(count([det], num=2))


def dispatch(address: str) -> None:
    dispatcher = RemoteDispatcher(address, strict=True)
    dispatcher.subscribe(lambda name, document: report("<", name, document))
    dispatcher.start()


if __name__ == "__main__":
    {"pub": publish, "sub": dispatch}[sys.argv[1]](sys.argv[2])
