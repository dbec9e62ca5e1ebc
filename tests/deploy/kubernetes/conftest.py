"""The files of this folder share one guest, because Kubernetes takes minutes to start."""

import pytest

from harness.guest import booted
from kubernetes.installation import start_kubernetes


@pytest.fixture(scope="package")
def guest():
    with booted() as machine:
        start_kubernetes(machine)
        yield machine
