"""One member of etcd, and an empty folder for its mirror."""

import os

import pytest

from mirror_faults import SecureEtcd
from mirrors import Mirror
from outside import installed


@pytest.fixture
def etcd(tmp_path, request):
    """A parameter or PAXLEDGER_ETCD_BUILD names a folder of build/etcd."""
    build = getattr(request, "param", os.environ.get("PAXLEDGER_ETCD_BUILD", "bin"))
    with SecureEtcd(installed(build), tmp_path, 1) as store:
        yield store


@pytest.fixture
def mirror(tmp_path):
    with Mirror(tmp_path / "mirror") as made:
        yield made
