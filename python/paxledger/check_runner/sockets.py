"""Names the calls of pyzmq that a check traces, if its cluster has a ZeroMQ front.

So faults strike between a program's `recv` and its next step, the report shows these calls, and a
program that waits for a message at the end does not count as hanging.
"""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Iterator

_FORMS = ("", "_multipart", "_string", "_json", "_pyobj", "_serialized")
SENDS = tuple(f"send{form}" for form in _FORMS)
WAITS = (*(f"recv{form}" for form in _FORMS), "poll")


def traced_methods() -> Iterator[tuple[type, str, str]]:
    """Yield each class with the name of a method, and how a report shows it; none without pyzmq."""
    try:
        modules = [importlib.import_module(name) for name in ("zmq.asyncio", "zmq")]
    except ImportError:
        return
    for module in modules:
        for name in (*SENDS, *WAITS):
            yield module.Socket, name, f"socket.{name}"
        yield module.Poller, "poll", "poller.poll"


def is_of_pyzmq(file: str) -> bool:
    """Return whether a source file belongs to pyzmq, whose own calls are not the program's."""
    module = sys.modules.get("zmq")
    return module is not None and file.startswith(module.__path__[0] + os.sep)


def is_timeout(failure: BaseException) -> bool:
    """Return whether it is pyzmq's error for a call that has exceeded the timeout of its socket."""
    return isinstance(failure, getattr(sys.modules.get("zmq"), "Again", ()))
