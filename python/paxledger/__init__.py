"""Paxledger for Python."""

from paxledger import _core, op
from paxledger.aio import AsyncClient
from paxledger.base_cluster import BaseCluster
from paxledger.chain import Block, Chain, Operation, Outcome
from paxledger.client import Client, PendingFutures
from paxledger.cluster import Cluster
from paxledger.codecs import Codec, Lenient, Undecodable
from paxledger.commits import Commit
from paxledger.compat import hooks as _hooks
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
    LockLost,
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
from paxledger.leases import AsyncLease, Lease, LeaseStatus
from paxledger.locks import AsyncElection, AsyncLock, Election, Lock
from paxledger.operations import Checkpoint, Entry, Key
from paxledger.status import ClusterStatus, NodeStatus
from paxledger.subscriptions import AsyncMessage, AsyncSubscription, Message, Subscription
from paxledger.topics import AsyncTopic, Topic
from paxledger.transactions import AsyncTransaction, Transaction
from paxledger.watches import AsyncWatch, Watch

__version__ = _core.__version__

__all__ = [
    "AsyncClient",
    "AsyncElection",
    "AsyncLease",
    "AsyncLock",
    "AsyncMessage",
    "AsyncSubscription",
    "AsyncTopic",
    "AsyncTransaction",
    "AsyncWatch",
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
    "Election",
    "Entry",
    "Error",
    "Fault",
    "ForkedError",
    "Key",
    "Lease",
    "LeaseStatus",
    "Lenient",
    "LinkEffect",
    "Lock",
    "LockLost",
    "Message",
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
    "Subscription",
    "Timeout",
    "TooLarge",
    "Topic",
    "Transaction",
    "Unauthorized",
    "Undecodable",
    "UnsupportedType",
    "VerificationError",
    "Watch",
    "op",
]

_hooks.install()
