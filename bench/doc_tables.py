"""The tables of the docs: which figures each shows, and under which labels.

A figure's name has the sizes of its load, so a run with other sizes does not fit a table.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Row:
    """One figure of a benchmark. It is compared with the system or the case `against`."""

    figure: str
    against: str = ""
    label: str = ""  # By default, this is the name of the figure.
    shows_range: bool = False


@dataclass(frozen=True)
class Table:
    """Its place in a page is between `<!-- table: NAME -->` and `<!-- end -->`."""

    name: str
    benchmark: str
    rows: tuple[Row, ...]


PUTS = "puts per second, 64 outstanding"
NATIVE = "32 processes in C++ or Go: requests per second"
PYTHON = "32 processes in Python: requests per second"
CONNECTIONS = "one process, 256 connections × 1 outstanding: requests per second"
BLOCKING = "one blocking client in Python: requests per second"
IDLE = "5,000 idle clients alone"
BESIDE_IDLE = "puts on 64 connections beside 5,000 idle clients"
UPKEEP = "600 s with upkeep"
ELSEWHERE = "ms, with 1,000,000 changes elsewhere"

TABLES = (
    Table(
        "speed",
        "speed",
        (
            Row(f"puts, {NATIVE}", "etcd", "puts per second of 32 separate processes"),
            Row(PUTS, "etcd"),
            Row("99th percentile of these, ms", "etcd"),
            Row("puts of etcd's client per second, 64 outstanding", "etcd"),
            Row("longest write while the leader is killed, ms", "etcd", shows_range=True),
        ),
    ),
    Table(
        "compare",
        "compare",
        (
            Row("puts per second, 1 outstanding", "etcd"),
            Row("puts per second, 1,000 outstanding", "etcd"),
            Row(f"{PUTS}, through a follower", "etcd"),
            Row("linearizable gets per second, 64 outstanding", "etcd"),
            Row("memory of a node with 300,000 keys, MiB", "etcd"),
            Row("restart of all nodes with 300,000 keys, ms", "etcd"),
        ),
    ),
    Table(
        "clients",
        "clients",
        (
            Row(f"gets, {NATIVE}", "etcd", "gets per second of 32 processes"),
            Row(f"puts, {PYTHON}", "etcd", "puts of 32 Python processes"),
            Row(f"gets, {PYTHON}", "etcd", "their gets"),
            Row(f"puts, {CONNECTIONS}", "etcd", "puts of one process with 256 connections"),
            Row(f"gets, {CONNECTIONS}", "etcd", "its gets"),
            Row(f"puts, {BLOCKING}", "etcd", "puts of one blocking Python client"),
            Row(f"gets, {BLOCKING}", "etcd", "its gets"),
        ),
    ),
    Table(
        "idle",
        "clients",
        (
            Row(f"{IDLE}: servers, % of a core", "etcd", "servers, % of a core"),
            Row(f"{IDLE}: clients, % of a core", "etcd", "clients, % of a core"),
            Row(f"{IDLE}: memory of a node, MiB", "etcd", "memory of a node, MiB"),
            Row(f"{BESIDE_IDLE}: requests per second", "etcd", "puts per second beside them"),
            Row(f"{BESIDE_IDLE}: rate, × without", "etcd", "the same, × without them"),
        ),
    ),
    Table(
        "latency",
        "clients",
        (
            Row(f"{UPKEEP}: puts per second", label="puts per second"),
            Row(f"{UPKEEP}: p50, ms", label="median, ms", shows_range=True),
            Row(f"{UPKEEP}: p99, ms", label="99th percentile, ms", shows_range=True),
            Row(f"{UPKEEP}: p99.9, ms", label="99.9th percentile, ms", shows_range=True),
            Row(f"{UPKEEP}: max, ms", label="maximum, ms", shows_range=True),
        ),
    ),
    Table(
        "features",
        "features",
        (
            Row("transactions per second, 64 outstanding", "etcd"),
            Row("ranges of 1,000 keys per second, 16 outstanding", "etcd"),
            Row("history of ten changes among 10,000,000 writes, ms", "a tenth"),
            Row("keys per second of put_many in Python", "C++"),
            Row("bytes on disk per put"),
        ),
    ),
    Table(
        "coordination",
        "coordination",
        (
            Row(
                "events per second to 100 watchers of one prefix, 64 puts outstanding",
                "etcd",
                "events per second to 100 watchers",
            ),
            Row("99th percentile from put to event at 1,000 puts/s, ms", "etcd"),
            Row("the same for lone puts, watched through a follower, ms", "etcd"),
            Row("hand-overs of one lock among 16 clients per second", "etcd"),
            Row("renewals per second, 10,000 leases of 16 clients", "etcd"),
            Row("the same with one lease per request, 64 outstanding", "etcd"),
            Row("puts per second with 10,000 idle watchers", "without"),
            Row("slowest put while 100,000 leases expire, ms", "before"),
            Row("bytes of memory for each of 100,000 watches", "a tenth"),
            Row("bytes of memory for each of 1,000,000 leases", "a tenth"),
        ),
    ),
    Table(
        "front",
        "etcd-front",
        (
            Row(
                "Kubernetes-style transactions of etcd's client per second, 64 outstanding",
                "etcd",
                "Kubernetes-style transactions per second",
            ),
            Row("5,000 ConfigMap updates: processor time, s", "etcd"),
        ),
    ),
    Table(
        "kubernetes",
        "kubernetes",
        (
            Row("20,000 objects: writes per second", "etcd", "writes per second with 20,000 pods"),
            Row("20,000 objects: memory of all servers, MiB", "etcd", "memory of all servers, MiB"),
            Row(
                "200,000 objects: memory of all servers, MiB", "etcd", "the same with 200,000 pods"
            ),
        ),
    ),
    Table(
        "undelete",
        "kube",
        (
            Row("undelete of 1,000 objects among 100,000, ms", "kubectl apply"),
            Row(
                f"kube undelete --dry-run --no-wait, {ELSEWHERE}",
                "a tenth",
                "its plan after 1,000,000 changes, ms",
            ),
            Row(f"kube changes, {ELSEWHERE}", "a tenth", "`kube changes` after as many, ms"),
            Row("warning of a disk among 100,000 objects with -n shop, ms"),
            Row("warning of a disk among 100,000 objects with -A, ms"),
        ),
    ),
    Table("activity", "past", (Row("activity over 1,000,000 changes, ms", "a tenth"),)),
    Table(
        "topics",
        "bus",
        (
            Row("publishes per second, 64 outstanding", "NATS"),
            Row("taken and acknowledged per second, one by one", "NATS"),
            Row("the same in batches of 100", "NATS"),
            Row("99th percentile from publish to handler, ms", "NATS"),
        ),
    ),
    Table(
        "celery",
        "celery",
        (
            Row("tasks sent per second", "Redis"),
            Row("tasks run per second", "Redis"),
            Row("ms of delay().get(), median", "Redis"),
            Row("seconds until a killed worker's task runs again", "ttl"),
            Row("MiB of a node after 100,000 tasks", "a tenth"),
        ),
    ),
    Table(
        "upkeep",
        "upkeep",
        (
            Row("bytes fetched for a flipped bit, × the damaged file"),
            Row("extra disk, × the damaged file", shows_range=True),
            Row("memory of a node that scrubs, MiB", "a tenth"),
            Row("memory of a node that copies, MiB", "a tenth"),
            Row("puts per second during a scrub", "without"),
            Row("pace of that scrub, MB/s"),
            Row("puts per second during a copy", "without"),
            Row("pace of that copy, MB/s"),
        ),
    ),
    Table(
        "mirror-following",
        "mirror",
        (
            Row("99th percentile of the lag, s"),
            Row("catching up, revisions per second", "etcd's writes"),
            Row("etcd's processor time for a write, µs", "etcdctl watch"),
            Row("memory after an outage of 20 s, MiB", "a tenth"),
        ),
    ),
    Table(
        "mirror-promotion",
        "mirror",
        (Row("memory with 1 GB, MiB", "a tenth"), Row("promotion of 1 GB, s", "a snapshot")),
    ),
    Table(
        "new-node",
        "new-node",
        (Row("block files of a node, MB"), Row("time until a new node votes, s", "a tenth")),
    ),
    Table(
        "idle-nodes",
        "idle",
        (
            Row("processor time of three idle nodes, ms per second", "etcd"),
            Row("the same with keys, ms per second", "etcd"),
            Row("longest write while the leader is silent, ms", "etcd"),
        ),
    ),
    Table(
        "retention",
        "retention",
        (
            Row("blocks before a pruning with `history: 100MB`, MiB", shows_range=True),
            Row("the bound, MiB"),
        ),
    ),
    Table(
        "backup",
        "backup",
        (Row("processor time of a new file with 200,000 changes, pruned, s", "unpruned"),),
    ),
)
