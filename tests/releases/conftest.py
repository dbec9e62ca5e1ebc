"""Gives these tests the clusters of the end-to-end tests."""

from cluster_fixtures import make_cluster, pytest_runtest_makereport

__all__ = ["make_cluster", "pytest_runtest_makereport"]
