"""Gives every end-to-end test its clusters."""

import signal

from cluster_fixtures import (
    cluster,
    five,
    make_cluster,
    prefix,
    pytest_runtest_makereport,
    session_cluster,
    shared_cluster,
)
from console import open_console
from etcd_front import front, make_front
from etcd_grpc import connect
from etcd_stores import make_store, server, store
from zeromq_front import bus, own_bus, shared_node
from zeromq_up import make_bus

# A runner in the background of a shell ignores Ctrl-C, and so would every process that it starts.
signal.signal(signal.SIGINT, signal.default_int_handler)

__all__ = [
    "bus",
    "cluster",
    "connect",
    "five",
    "front",
    "make_bus",
    "make_cluster",
    "make_front",
    "make_store",
    "open_console",
    "own_bus",
    "prefix",
    "pytest_runtest_makereport",
    "server",
    "session_cluster",
    "shared_cluster",
    "shared_node",
    "store",
]
