"""Gives these tests the clusters of the end-to-end tests."""

from cluster_fixtures import make_cluster, pytest_runtest_makereport
from etcd_front import make_front

__all__ = ["make_cluster", "make_front", "pytest_runtest_makereport"]
