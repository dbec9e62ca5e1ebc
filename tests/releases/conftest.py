"""Gives these tests the clusters of the end-to-end tests."""

import pytest

from cluster_fixtures import make_cluster, pytest_runtest_makereport
from etcd_front import make_front

__all__ = ["make_cluster", "make_front", "pytest_runtest_makereport"]

# Their failed assertions then show the values, as those of a test do.
pytest.register_assert_rewrite(
    "sample_bus", "sample_keys", "sample_messages", "sample_mirror", "sample_sites", "sample_topic"
)
