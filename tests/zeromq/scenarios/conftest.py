"""Runs each scenario twice: through a real zmq_proxy, and through the front."""

import contextlib
from collections.abc import Iterator

import pytest

from cluster import Cluster
from cluster_fixtures import SMALL_FILES
from curve_keys import KeyPair
from stage import Stage


@pytest.fixture(scope="session")
def stage_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    settings = f"{SMALL_FILES}history: keep\n"
    with contextlib.closing(
        Cluster(tmp_path_factory.mktemp("stage"), 1, settings=settings)
    ) as node:
        yield node.start()


@pytest.fixture(scope="session")
def stage_keys(tmp_path_factory: pytest.TempPathFactory) -> tuple[KeyPair, KeyPair]:
    folder = tmp_path_factory.mktemp("keys")
    return KeyPair(folder, "middle"), KeyPair(folder, "program")


@pytest.fixture(params=["proxy", "front"])
def stage(request: pytest.FixtureRequest, stage_keys: tuple[KeyPair, KeyPair]) -> Iterator[Stage]:
    node = request.getfixturevalue("stage_node") if request.param == "front" else None
    with contextlib.closing(Stage(node, stage_keys)) as made:
        yield made
