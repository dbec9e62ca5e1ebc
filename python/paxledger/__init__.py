"""Paxledger for Python."""

from paxledger import _core, op
from paxledger.aio import AsyncClient
from paxledger.base_cluster import BaseCluster
from paxledger.chain import Block, Chain, Operation, Outcome
from paxledger.client import Client, PendingFutures
from paxledger.cluster import Cluster
from paxledger.codecs import Codec
from paxledger.commits import Commit
from paxledger.entries import Change
from paxledger.errors import (
    BadRequest,
    ClosedError,
    CodecError,
    CompareFailed,
    ConfigurationError,
    Conflict,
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
from paxledger.transactions import AsyncTransaction, Transaction

__version__ = _core.__version__

__all__ = [
    "AsyncClient",
    "AsyncTransaction",
    "BadRequest",
    "BaseCluster",
    "Block",
    "Chain",
    "Change",
    "Checkpoint",
    "Client",
    "ClosedError",
    "Cluster",
    "ClusterStatus",
    "Codec",
    "CodecError",
    "Commit",
    "CompareFailed",
    "ConfigurationError",
    "Conflict",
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
    "Outcome",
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
    "Transaction",
    "Unauthorized",
    "UnsupportedType",
    "VerificationError",
    "op",
]
