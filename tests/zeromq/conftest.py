"""Gives the tests with ZeroMQ programs their clusters and programs."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from accounting.record import Program
from cluster_fixtures import make_cluster, pytest_runtest_makereport
from peers import Peer

__all__ = ["make_cluster", "pytest_runtest_makereport", "start_peer"]


@pytest.fixture
def start_peer(tmp_path: Path) -> Iterator[Callable[..., Peer]]:
    """Starts programs, which must run until the end of the test."""
    peers: list[Peer] = []

    def start(library: str, kind: str, address: str, **facts: Any) -> Peer:
        record = Program(f"{library}-{kind}-{len(peers)}", kind, **facts)
        peers.append(Peer(library, record, address, tmp_path))
        return peers[-1].start()

    yield start
    crashed = {peer.record.name: peer.errors.read_text() for peer in peers if peer.has_crashed}
    for peer in peers:
        peer.kill()
    assert not crashed
