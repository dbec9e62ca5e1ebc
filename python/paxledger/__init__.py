"""Paxledger for Python."""

from paxledger import _core
from paxledger.aio import AsyncClient
from paxledger.base_cluster import BaseCluster
from paxledger.chain import Block, Chain, Operation
from paxledger.client import Client, PendingFutures
from paxledger.cluster import Cluster
from paxledger.codecs import Codec
from paxledger.errors import (
    BadRequest,
    ClosedError,
    CodecError,
    CompareFailed,
    ConfigurationError,
    CorruptionError,
    Error,
    ForkedError,
    NoQuorum,
    NotFound,
    Overloaded,
    ProcessError,
    Pruned,
    ReceiptError,
    Repairing,
    SessionExpired,
    ShuttingDown,
    Timeout,
    TooLarge,
    Unauthorized,
    UnsupportedType,
    VerificationError,
)
from paxledger.faults import Fault, LinkEffect
from paxledger.operations import Checkpoint, Entry, Key
from paxledger.status import ClusterStatus, NodeStatus

__version__ = _core.__version__

__all__ = [
    "AsyncClient",
    "BadRequest",
    "BaseCluster",
    "Block",
    "Chain",
    "Checkpoint",
    "Client",
    "ClosedError",
    "Cluster",
    "ClusterStatus",
    "Codec",
    "CodecError",
    "CompareFailed",
    "ConfigurationError",
    "CorruptionError",
    "Entry",
    "Error",
    "Fault",
    "ForkedError",
    "Key",
    "LinkEffect",
    "NoQuorum",
    "NodeStatus",
    "NotFound",
    "Operation",
    "Overloaded",
    "PendingFutures",
    "ProcessError",
    "Pruned",
    "ReceiptError",
    "Repairing",
    "SessionExpired",
    "ShuttingDown",
    "Timeout",
    "TooLarge",
    "Unauthorized",
    "UnsupportedType",
    "VerificationError",
]
