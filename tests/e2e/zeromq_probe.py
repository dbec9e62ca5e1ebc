"""The smallest use of a ZeroMQ front, for tests of how it is installed, started and watched."""

from __future__ import annotations

import http.client
from contextlib import closing

import zmq


def publish(address: str, *frames: bytes) -> int:
    """Store a message through a REQ socket, and return its number."""
    with zmq.Context.instance().socket(zmq.REQ) as request:
        request.linger, request.rcvtimeo = 0, 60_000
        request.connect(address)
        request.send_multipart(frames)
        return int(request.recv())


def fetch(address: str, path: str, token: str = "") -> tuple[int, str]:
    """Return the status and the body of a page of the front."""
    with closing(http.client.HTTPConnection(address, timeout=30)) as connection:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
