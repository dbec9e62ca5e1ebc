"""Each file gets a fresh guest. Its tests run in their order, and build on each other."""

import pytest

from harness.guest import booted


@pytest.fixture(scope="module")
def guest():
    with booted() as machine:
        yield machine


@pytest.fixture(scope="module")
def network(guest):
    return guest.network
