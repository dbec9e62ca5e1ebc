"""Paxledger for Python.

`Client` and `AsyncClient` read and write keys, and `Cluster` starts and breaks local nodes. Import
`paxledger.lab` for experiments and checks, and `paxledger.sim` for the simulator.

The package is a thin layer over the C++ client in `_core`, which does all I/O, retries and
renewals. To see how a request passes through it, read `transport/calls.py` and then
`transport/styles.py`.

The word PYTEST_DONT_REWRITE keeps pytest from warning that the package was imported before it.
"""

from paxledger import _core, op
from paxledger.aio import AsyncClient
from paxledger.chain import Block, Chain, Operation, Outcome
from paxledger.client.backup import Backup
from paxledger.client.blocking import Client
from paxledger.client.futures import PendingFutures
from paxledger.client.past import AsyncPast, Past
from paxledger.client.transactions import AsyncTransaction, Transaction
from paxledger.cluster.base import BaseCluster
from paxledger.cluster.faults import Fault, LinkEffect
from paxledger.cluster.local import Cluster
from paxledger.cluster.status import ClusterStatus, NodeStatus, ZeromqStatus
from paxledger.cluster.trace import Trace
from paxledger.cluster.zeromq import ZeromqEntries, ZeromqEntry
from paxledger.codecs import Codec, Lenient, Undecodable
from paxledger.coordination.caches import AsyncCache, Cache
from paxledger.coordination.inboxes import AsyncInbox, Inbox
from paxledger.coordination.leases import AsyncLease, Lease, LeaseStatus
from paxledger.coordination.locks import AsyncElection, AsyncLock, Election, Lock
from paxledger.coordination.messages import AsyncMessage, DeadMessage, DelayedMessage, Message
from paxledger.coordination.statuses import GroupStatus, SubscriberStatus, TopicStatus
from paxledger.coordination.subscriptions import AsyncSubscription, Subscription
from paxledger.coordination.topics import AsyncTopic, Topic
from paxledger.coordination.watches import AsyncWatch, Watch
from paxledger.errors import (
    BadRequest,
    ClosedError,
    CodecError,
    CompareFailed,
    ConfigurationError,
    Conflict,
    CorruptionError,
    DataLimit,
    Error,
    ForkedError,
    Gap,
    IncompleteBackup,
    LockLost,
    NoQuorum,
    NotFound,
    Overloaded,
    ProcessError,
    Pruned,
    ReceiptError,
    Repairing,
    ReplyTimeout,
    RequestDropped,
    RequestFailed,
    SessionExpired,
    ShuttingDown,
    Timeout,
    TooLarge,
    Unauthorized,
    UnsupportedType,
    VerificationError,
)
from paxledger.keys.commits import Commit
from paxledger.keys.differences import Difference, UndoPlan
from paxledger.keys.entries import Change, Checkpoint, Entry
from paxledger.transport.arguments import Key

__version__ = _core.__version__

__all__ = [
    "AsyncCache",
    "AsyncClient",
    "AsyncElection",
    "AsyncInbox",
    "AsyncLease",
    "AsyncLock",
    "AsyncMessage",
    "AsyncPast",
    "AsyncSubscription",
    "AsyncTopic",
    "AsyncTransaction",
    "AsyncWatch",
    "Backup",
    "BadRequest",
    "BaseCluster",
    "Block",
    "Cache",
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
    "DataLimit",
    "DeadMessage",
    "DelayedMessage",
    "Difference",
    "Election",
    "Entry",
    "Error",
    "Gap",
    "Fault",
    "ForkedError",
    "GroupStatus",
    "Inbox",
    "IncompleteBackup",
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
    "Past",
    "PendingFutures",
    "ProcessError",
    "Pruned",
    "ReceiptError",
    "Repairing",
    "ReplyTimeout",
    "RequestDropped",
    "RequestFailed",
    "SessionExpired",
    "ShuttingDown",
    "SubscriberStatus",
    "Subscription",
    "Timeout",
    "TooLarge",
    "Topic",
    "TopicStatus",
    "Trace",
    "Transaction",
    "Unauthorized",
    "Undecodable",
    "UndoPlan",
    "UnsupportedType",
    "VerificationError",
    "Watch",
    "ZeromqEntries",
    "ZeromqEntry",
    "ZeromqStatus",
    "op",
]
