"""Gives the tests with outside programs their stores. `scripts/test-etcd` runs them."""

from cluster_fixtures import make_cluster, pytest_runtest_makereport
from etcd_front import front, make_front
from etcd_stores import make_store, store
from incidents.side_by_side import sites

__all__ = [
    "front",
    "make_cluster",
    "make_front",
    "make_store",
    "pytest_runtest_makereport",
    "sites",
    "store",
]
