"""The pytest fixtures of Paxledger.

pytest loads this module in every project of the environment. So it lies outside of the package,
and imports that only when a test asks for a fixture.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from paxledger import Client, Cluster


def pytest_configure(config: pytest.Config) -> None:
    """Register the mark `paxledger`."""
    config.addinivalue_line(
        "markers", "paxledger(nodes=3, codec='bytes'): set up the fixtures of Paxledger"
    )


def _settings(request: pytest.FixtureRequest) -> tuple[int, str]:
    settings = {"nodes": 3, "codec": "bytes"}
    for mark in reversed(list(request.node.iter_markers("paxledger"))):  # the closest one wins
        if mark.args or mark.kwargs.keys() - settings.keys():
            raise TypeError("the mark paxledger takes only nodes= and codec=")
        settings.update(mark.kwargs)
    return settings["nodes"], settings["codec"]  # type: ignore[return-value]


@pytest.fixture
def paxledger_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new, running cluster for this test alone, which the test may break."""
    from paxledger import Cluster

    with Cluster(nodes=_settings(request)[0]) as cluster:
        yield cluster


@pytest.fixture
def paxledger_db(paxledger_cluster: Cluster, request: pytest.FixtureRequest) -> Client:
    """A client of `paxledger_cluster`."""
    return paxledger_cluster.client(codec=_settings(request)[1])


@pytest.fixture(scope="module")
def paxledger_module_cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """One running cluster for all tests of a module. Its data and faults outlast each test."""
    from paxledger import Cluster

    with Cluster(nodes=_settings(request)[0]) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def paxledger_module_db(
    paxledger_module_cluster: Cluster, request: pytest.FixtureRequest
) -> Client:
    """A client of `paxledger_module_cluster`."""
    return paxledger_module_cluster.client(codec=_settings(request)[1])
