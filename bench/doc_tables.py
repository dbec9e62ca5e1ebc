"""The tables of the docs: which figures each shows, under which labels, and what measures them.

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


def rows_of(title: str, against: str, *labels: str) -> tuple[Row, ...]:
    """Return rows whose figures begin with a title, which the table leaves out."""
    return tuple(Row(f"{title}: {label}", against, label) for label in labels)


# `scripts/bench --published` runs these. Together they measure every table, and little else.
PUBLISHED = (
    "",
    "--compare --seconds 2 --keys 300000 --key-rounds 5 --restarts 1",
    "--clients processes python blocking --seconds 2 --warm-up 1",
    "--secured",
    "--features etcd --seconds 2",
    "--coordination etcd memory --seconds 2",
    "--idle --seconds 5",
    "--leader silent",
    "--faults mtu",
    "--loss",
    "--values",
    "--large",
    "--large-node",
    "--bus native nats",
    "--zeromq",
    "--celery speed",
    "--kubernetes --seconds 12",
    "--mirror following catching-up",
)

PUTS = "puts per second, 64 outstanding"
NATIVE = "32 processes in C++ or Go: requests per second"
PYTHON = "32 processes in Python: requests per second"
BLOCKING = "one blocking client in Python: requests per second"
SIZES = ("4 KiB", "64 KiB", "1 MB")
LARGE = "250,000 values of 4 KiB"
UNLISTED = "memory of all servers before a full list, MiB"
LISTED = "memory of all servers after a full list, MiB"
PLACES = (
    *("at the leader", "at a follower"),
    *("at the leader of a bare majority", "at a follower of a bare majority"),
)
WRONG_MTU = "wrong MTU, values of 256 bytes"
FLOOD = "a flood of 200,000"
SUBSCRIBERS = "the nodes' µs for a message with 100 subscribers"
BUS_STEPS = ("a stream of publishes", "their replay", "a named subscriber", "a group")
WRITERS = ("longest write at the leader, ms", "longest write at a follower, ms")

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
            Row("linearizable gets per second, 64 outstanding", "etcd"),
            Row("memory of a node with 300,000 keys after a full list, MiB", "etcd"),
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
            Row(f"puts, {BLOCKING}", "etcd", "puts of one blocking Python client"),
            Row(f"gets, {BLOCKING}", "etcd", "its gets"),
        ),
    ),
    Table(
        "secured",
        "secured",
        (
            Row("secured puts per second, 64 outstanding", "etcd"),
            Row("secured puts per second, 1 outstanding", "etcd"),
            Row("secured gets per second, 64 outstanding", "etcd"),
            Row("secured puts of 64 KiB per second, 16 outstanding", "etcd"),
        ),
    ),
    Table(
        "features",
        "features",
        (
            Row("transactions per second, 64 outstanding", "etcd"),
            Row("ranges of 1,000 keys per second, 16 outstanding", "etcd"),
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
            Row("bytes of memory for each of 100,000 watches", "a tenth"),
            Row("bytes of memory for each of 1,000,000 leases", "a tenth"),
        ),
    ),
    Table(
        "idle-nodes",
        "idle",
        (
            Row("processor time of three idle nodes, ms per second", "etcd"),
            Row("the same with keys, ms per second", "etcd"),
        ),
    ),
    Table(
        "silent",
        "leader",
        (
            Row("longest write with a silent leader, ms", "etcd"),
            Row("longest write with a silent leader, through a follower, ms", "etcd"),
        ),
    ),
    Table("mtu", "faults", rows_of(f"{WRONG_MTU}, 3 of 3 nodes", "etcd", *WRITERS)),
    Table(
        "brief-loss",
        "loss",
        tuple(Row(f"slowest write after 20 ms of loss, {place}, ms") for place in PLACES),
    ),
    Table(
        "steady-loss",
        "loss",
        rows_of(
            "99.9th percentile of 10,000 writes, ms",
            "",
            *(f"{share} % loss, 100 a second, {place}" for share in (2, 10) for place in PLACES),
        ),
    ),
    Table(
        "values",
        "values",
        (
            *(Row(f"puts of {size} per second", "etcd") for size in SIZES),
            *(Row(f"puts of {size} per second, at the leader", "etcd") for size in SIZES),
            *(Row(f"gets of {size} per second", "etcd") for size in SIZES),
        ),
    ),
    Table(
        "limits",
        "values",
        (
            Row("SHA-256 on one core, MB/s"),
            Row("SHA-256 on all cores, MB/s"),
            Row("synced writes of 4 KiB per second"),
            Row("synced writes of 16 MiB, MB/s"),
            *(Row(f"puts of {size} per second that SHA-256 allows") for size in SIZES),
            *(Row(f"puts of {size} per second that the disk allows") for size in SIZES),
        ),
    ),
    Table(
        "large-puts",
        "large",
        rows_of(
            LARGE,
            "etcd",
            "puts per second",
            "99th percentile, ms",
            "puts per second at the leader",
            "99th percentile at the leader, ms",
            "restart of all nodes, s",
        ),
    ),
    Table(
        "large-memory",
        "large",
        rows_of(
            LARGE,
            "etcd",
            "memory of a node before any read, MiB",
            "memory of a node after a full list, MiB",
        ),
    ),
    Table(
        "large-written",
        "large",
        rows_of(LARGE, "etcd", "bytes that a node writes for each byte of a value"),
    ),
    Table(
        "large-node",
        "large-node",
        rows_of(
            "one node with 4 GiB",
            "",
            "memory after a full list, MiB",
            "peak memory, MiB",
            "snapshot, MiB",
            "time to write it, s",
            "start right after it, s",
            "start after two fifths are overwritten, s",
            "peak memory of that start, MiB",
        ),
    ),
    Table(
        "bus",
        "bus",
        rows_of(
            "5,000,000 random messages",
            "Kafka",
            *(f"{step}, per second" for step in BUS_STEPS),
            *(f"{step}, the servers' µs" for step in BUS_STEPS),
            "memory of a server afterwards, MiB",
        ),
    ),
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
        "zeromq-flood",
        "zeromq",
        (
            *rows_of(FLOOD, "NATS", "messages per second from PUSH to a named subscriber"),
            *rows_of(FLOOD, "NATS, no place", "the same against a consumer that stores no place"),
            *rows_of(FLOOD, "zmq_proxy", "the same against a proxy that stores nothing"),
            *rows_of(FLOOD, "zmq_proxy", "the front's processor time for a message, µs"),
        ),
    ),
    Table(
        "zeromq-curve",
        "zeromq",
        (Row("messages per second in a flood of 200,000 with CURVE", "without"),),
    ),
    Table(
        "zeromq-workers",
        "zeromq",
        (Row("500,000 jobs from PUSH to 4 PULL workers, per second", "Kafka"),),
    ),
    Table(
        "zeromq-burst",
        "zeromq",
        (
            Row(
                "kept of a PUB burst of 600,000 at 200,000 a second, %",
                "zmq_proxy",
                shows_range=True,
            ),
        ),
    ),
    Table(
        "zeromq-crowds",
        "zeromq",
        tuple(
            Row(f"{crowd} of 2 MB: {figure}", shows_range=True)
            for crowd in ("500 stalled readers", "250 senders")
            for figure in ("peak memory of the front, MiB", "lost messages")
        ),
    ),
    Table(
        "zeromq-requests",
        "zeromq",
        (
            Row("a publish by REQ, ms", "in C++"),
            Row("a request and its reply, ms", "a put"),
            Row("the same against a proxy that stores nothing, ms", "zmq_proxy"),
        ),
    ),
    Table(
        "zeromq-subscribers",
        "zeromq",
        (
            Row(f"{SUBSCRIBERS}, in a flood of 100,000", "one"),
            Row(f"{SUBSCRIBERS}, at 1,000 a second", "one", "the same at 1,000 a second"),
        ),
    ),
    Table(
        "zeromq-backlog",
        "zeromq",
        (
            Row("peak memory of a node with a backlog of 1,000,000, MiB", "a tenth"),
            Row("the same once the subscriber has caught up, MiB", "a tenth"),
        ),
    ),
    Table(
        "zeromq-stalled",
        "zeromq",
        (Row("peak memory of the front with 100 stalled subscribers in a flood of 100,000, MiB"),),
    ),
    Table(
        "celery",
        "celery",
        (
            Row("tasks sent per second", "Redis"),
            Row("tasks run per second", "Redis"),
            Row("ms of delay().get(), median", "Redis"),
            Row("ms to send a message without Celery", "Redis"),
        ),
    ),
    Table(
        "kubernetes",
        "kubernetes",
        (
            Row("20,000 objects: writes per second", "etcd", "writes per second with 20,000 pods"),
            Row(f"20,000 objects: {UNLISTED}", "etcd", UNLISTED),
            Row(f"200,000 objects: {UNLISTED}", "etcd", "the same with 200,000 pods"),
            Row(f"20,000 objects: {LISTED}", "etcd", LISTED),
            Row(f"200,000 objects: {LISTED}", "etcd", "the same with 200,000 pods"),
        ),
    ),
    Table(
        "mirror-following",
        "mirror",
        (
            Row("99th percentile of the lag, s"),
            Row("etcd's processor time for a write, µs", "etcdctl watch"),
            Row("memory after an outage of 20 s, MiB", "a tenth"),
        ),
    ),
    Table(
        "mirror-catching-up",
        "mirror",
        (
            Row("growth of etcd's memory on loopback, MiB", "etcdctl watch"),
            Row("growth of etcd's memory at 20 Mbit/s, MiB", "etcdctl watch"),
            Row("revisions per second on loopback", "etcdctl watch"),
            Row("revisions per second at 20 Mbit/s", "etcdctl watch"),
        ),
    ),
)
