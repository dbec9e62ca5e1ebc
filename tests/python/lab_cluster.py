"""Real nodes for the tests of the laboratory."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster_fixtures import CLUSTERS
from paxledger.cluster.local import Cluster


@pytest.fixture(scope="session")
def _three() -> Iterator[Cluster]:
    with Cluster(nodes=3) as cluster:
        yield cluster


class _Logs:
    """Shows the nodes' logs where a test failed."""

    name = "lab"

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def log_tails(self) -> list[tuple[str, str]]:
        return [(f"node {node}", self._cluster.logs(node)) for node in self._cluster.ids]


@pytest.fixture
def lab_cluster(_three: Cluster, request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """Three nodes that serve; whatever a test breaks is mended after it."""
    request.node.stash[CLUSTERS] = [_Logs(_three)]
    _three.heal()
    yield _three
    _three.heal()
