"""The table of all benchmarks, with their parts and their options.

It names functions as texts and imports none of them. The runner can therefore list the parts and
check a command line before anything is built.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from option_types import (
    Option,
    Options,
    connection_shapes,
    count,
    existing_folder,
    names,
    positive,
    positive_float,
    positive_value_size,
    positives,
    value_sizes,
    window_seconds,
    workloads,
)

THIS_BUILD = "build/bin"


@dataclass(frozen=True)
class Part:
    """A function that yields figures. It gets what the driver prepares, and the options."""

    name: str
    function: str
    summary: str
    needs: str = ""  # names from prerequisites.py, beyond those of the benchmark


@dataclass(frozen=True)
class Benchmark:
    """Parts that share their options. The command line chooses it with `--NAME`."""

    name: str
    summary: str
    parts: tuple[Part, ...]
    options: tuple[Option, ...]
    needs: str = "programs"
    driver: str = "turns.in_new_folders"  # the function that runs the chosen parts
    operands: Option | None = None  # Without this, the words of the command line name parts.
    takes_against: bool = False
    compared_part: str | None = None  # If this is set, the other parts ignore `--against`.
    in_all: str | None = ""  # `--all` runs it with these options. None leaves it out.
    # Returns a message if the options do not fit together.
    objection: Callable[[Options], str | None] = lambda _: None


ROUNDS = Option("--rounds", positive, 5, "measurements of each figure", tiny=1)
SECONDS = Option("--seconds", positive_float, 4, "length of each load", tiny=0.5)
WRITES = Option("--writes", positive, 1_000_000, "writes to the shorter ledger", tiny=10_000)
PROGRAMS = Option("--programs", Path, Path(THIS_BUILD), "folder with the programs of Paxledger")
FAILOVERS = Option("--failovers", count, 10, "leaders to kill", tiny=1)
PROCESSES = Option("--processes", positive, 32, "processes with one request each", tiny=2)
UNOPTIMISED = Option("--allow-unoptimised", bool, False, "mark such builds, do not refuse them")
SYSTEMS = Option("systems", str, [THIS_BUILD, "etcd"], "etcd, a commit, or a folder of programs")
NAMED_SYSTEMS = Option("--systems", names, f"{THIS_BUILD},etcd", "these, commits, or folders")
FOLDER = Option("--folder", existing_folder, Path("build"), "folder for the data")
FRESH_VALUES = Option("--fresh-values", bool, False, "each timed put has new random bytes")
# Many benchmarks have always taken these three, although some of their parts need none.
COMMON = (ROUNDS, SECONDS, WRITES)

SPEED = Benchmark(
    "speed",
    "the speed figures of the README, against etcd",
    (
        Part("puts", "speed.puts", "64 puts on 16 connections, and then kills of the leader"),
        Part("processes", "speed.processes", "puts of 32 separate processes"),
        Part("front", "speed.through_front", "puts of etcd's own client", "front"),
    ),
    (
        ROUNDS,
        Option("--seconds", window_seconds, 2, "length of each load", tiny=1),
        FAILOVERS,
        PROCESSES,
        UNOPTIMISED,
    ),
    needs="programs etcd",
    driver="speed.on_candidates",
    takes_against=True,
)

COMPARE = Benchmark(
    "compare",
    "puts, gets, failover, memory and restarts of each SYSTEM",
    (
        Part("loads", "compare.loads", "puts and gets, and then kills of the leader"),
        Part("keys", "compare.many_keys", "memory and restarts with many keys"),
    ),
    (
        Option("--rounds", count, 5, "rounds of the loads", tiny=1),
        SECONDS,
        FAILOVERS,
        Option("--restarts", count, 3, "restarts of all nodes", tiny=1),
        Option("--keys", positive, 1_000_000, "keys for restarts and memory", tiny=1000),
        Option("--key-rounds", count, 1, "rounds of restarts and memory"),
        Option("--quick", bool, False, "one short round, as a test"),
    ),
    needs="programs etcd",
    operands=SYSTEMS,
    takes_against=True,
    in_all="--seconds 2 --keys 300000 --key-rounds 5 --restarts 1",
)

CLIENTS = Benchmark(
    "clients",
    "many separate clients, each with a connection of its own",
    (
        Part("processes", "clients.processes", "32 processes in C++ or Go"),
        Part("python", "clients.python", "32 processes in Python"),
        Part("connections", "clients.connections", "one process with many connections"),
        Part("blocking", "clients.blocking", "one Python process that waits for each answer"),
        Part("idle", "clients.idle", "5,000 clients with a lease and a watch; puts; a dead node"),
        Part("patient", "clients.patient", "the same clients alone, with `watch_failover=30`"),
        Part("upkeep", "clients.upkeep", "latency over ten minutes with snapshots"),
    ),
    (
        Option("--systems", names, f"{THIS_BUILD},etcd,echo", "these, commits, or folders"),
        Option("--workloads", workloads, "put,get", "kinds of requests"),
        ROUNDS,
        Option("--seconds", window_seconds, 4, "length of a measured window", tiny=1),
        Option("--warm-up", window_seconds, 2, "seconds of work before the window", tiny=1),
        Option("--keys", positive, 500, "keys, which each process writes before its gets"),
        PROCESSES,
        Option("--connections", connection_shapes, "64,256,16x4", "`idle` has the first", tiny="2"),
        Option("--idle-clients", positive, 5000, "idle clients in all", tiny=4),
        Option("--idle-processes", positive, 10, "processes that hold them", tiny=1),
        Option("--idle-seconds", window_seconds, 20, "shorter windows miss renewals", tiny=1),
        Option("--upkeep-seconds", positive, 600, "length of the load of `upkeep`", tiny=1),
        Option("--upkeep-keys", positive, 1_000_000, "keys of that load", tiny=1000),
        Option("--history", str, "1GB", "history that the nodes keep during that load"),
        Option("--rate", positive, None, "its puts per second, instead of a third of the highest"),
        Option("--at-leader", bool, False, "give the clients only the leader's address"),
        UNOPTIMISED,
    ),
    needs="programs etcd module echo",
    driver="clients.on_candidates",
    takes_against=True,
    in_all="--seconds 2 --warm-up 1",
)

LEADER = Benchmark(
    "leader",
    "what it costs that clients do not know the leader",
    (
        Part("first-node", "leader.first_node", "puts of clients whose first node follows"),
        Part("silent", "leader.silent", "the longest write while the leader is silent"),
    ),
    (ROUNDS, SECONDS),
    needs="programs etcd",
    takes_against=True,
    compared_part="silent",
)

TRACE = Benchmark(
    "trace",
    "what it costs that all nodes are traced",
    (Part("puts", "tracing.puts", "puts with and without `paxledger trace`, and the memory"),),
    (ROUNDS, SECONDS),
)

FAULTS = Benchmark(
    "faults",
    "the longest write with a wrong MTU at the leader, and while the lead moves",
    (
        Part("mtu", "faults.wrong_mtu", "three nodes on a switch, against etcd", "etcd"),
        Part("majority", "faults.bare_majority", "the same with four of five nodes", "etcd"),
        Part("lead", "faults.member_lead", "`member lead`, against a silent leader"),
    ),
    (
        ROUNDS,
        Option("--seconds", positive_float, 14, "length of a load with a wrong MTU", tiny=5),
        Option("--value-bytes", positive_value_size, 256, "size of a value of that load"),
    ),
    objection=lambda options: (
        "--seconds must be at least 3, so that the fault begins during the load"
        if options.seconds < 3
        else None
    ),
)

SECURED = Benchmark(
    "secured",
    "a cluster with keys against etcd with TLS",
    (Part("loads", "secured.loads", "puts and gets of a user"),),
    (ROUNDS, Option("--seconds", positive_float, 2, "length of each load", tiny=0.5)),
    needs="programs etcd",
)

VALUES = Benchmark(
    "values",
    "values of 4 KiB, 64 KiB and 1 MB",
    (
        Part("loads", "large_values.loads", "puts and gets", "programs etcd"),
        Part(
            "limits", "machine_limits.limits", "the puts that SHA-256 and synced writes allow here"
        ),
    ),
    (
        NAMED_SYSTEMS,
        ROUNDS,
        Option("--seconds", positive_float, 1.5, "length of each load", tiny=0.3),
        Option("--value-bytes", value_sizes, "4096,65536,1000000", "sizes of values", tiny="4096"),
        FRESH_VALUES,
    ),
    needs="",
    takes_against=True,
)

LARGE = Benchmark(
    "large",
    "three nodes with 1 GB of values",
    # The parts share their clusters, so the memory is measured before anything is overwritten.
    (
        Part("memory", "large_data.memory", "the memory of a node after a full list"),
        Part("puts", "large_data.puts", "puts, their 99th percentile, and a restart"),
        Part("written", "large_data.written", "written bytes over whole snapshot intervals"),
    ),
    (
        NAMED_SYSTEMS,
        ROUNDS,
        Option("--seconds", positive_float, 15, "length of each load of `puts`", tiny=0.5),
        Option("--keys", positive, 250_000, "number of values", tiny=1000),
        Option("--value-bytes", positive_value_size, 4096, "size of a value"),
        FRESH_VALUES,
        FOLDER,
    ),
    needs="programs etcd",
    driver="large_data.on_filled_clusters",
    takes_against=True,
)

LARGE_NODE = Benchmark(
    "large-node",
    "one node with 4 GiB of values, once",
    (Part("node", "large_node.one_node", "its memory, its snapshot and its start"),),
    (Option("--mebibytes", positive, 4096, "size of all values", tiny=4), PROGRAMS),
)

FEATURES = Benchmark(
    "features",
    "transactions, ranges, the history and the Python client",
    (
        Part("etcd", "features.against_etcd", "transactions and ranges", "etcd"),
        Part("release", "features.against_release", "what the history costs a put", "a7a69db"),
        Part("history", "features.history", "the history of a key in a long ledger"),
        Part("python", "features.python", "many puts from Python", "a7a69db"),
    ),
    (*COMMON, Option("--without-a7a69db", bool, False, "leave that release out")),
    needs="python",
    driver="turns.on_each_build",
    takes_against=True,
    in_all="--without-a7a69db --seconds 2",
)

COORDINATION_LOADS = (
    *("events", "many-events", "delay", "lone-delay"),
    *("hand-overs", "renewals", "single-renewals"),
)
COORDINATION = Benchmark(
    "coordination",
    "watches, leases and locks, and lone calls",
    (
        Part("etcd", "coordination.against_etcd", "events, locks, renewals", "etcd coordination"),
        Part("idle", "coordination.beside_watchers", "puts beside idle watchers"),
        Part("expiry", "coordination.mass_expiry", "100,000 leases that expire at once"),
        Part("memory", "coordination.memory", "the memory of a watch and of a lease"),
        Part("lone", "lone_calls.lone", "one put, publish or job after the other"),
    ),
    (*COMMON, Option("--load", COORDINATION_LOADS, None, "a load of `etcd`; can be repeated")),
    needs="python",
    driver="turns.on_each_build",
    takes_against=True,
    in_all="--seconds 2",
)

ETCD_FRONT = Benchmark(
    "etcd-front",
    "the etcd front against etcd, through the same clients",
    (
        Part("load", "front.loads", "puts and transactions of etcd's Go client"),
        Part("kubernetes", "front.kubernetes", "updates through kube-apiserver", "kubernetes"),
    ),
    (
        ROUNDS,
        SECONDS,
        Option("--connections", positive, 16, "connections of the load generator"),
        Option("--updates", positive, 5000, "updates of ConfigMaps, in all", tiny=160),
        Option("--writers", positive, 16, "ConfigMaps that are updated at a time"),
        PROGRAMS,
    ),
    needs="programs front etcd",
    takes_against=True,
    in_all="--seconds 2",
    objection=lambda options: (
        "--updates must be at least --writers" if options.updates < options.writers else None
    ),
)

KUBERNETES = Benchmark(
    "kubernetes",
    "a load shaped like Kubernetes, on each SYSTEM",
    (Part("load", "kubernetes.loads", "guarded writes with watchers, lists and compactions"),),
    (
        ROUNDS,
        Option("--seconds", positive_float, 30, "length of each load", tiny=1),
        Option("--objects", positives, "20000,200000", "leases, and pods", tiny="500,1000"),
        FOLDER,
    ),
    needs="programs front etcd",
    operands=SYSTEMS,
    takes_against=True,
    in_all="--seconds 12",
)

ETCD_MOVE = Benchmark(
    "etcd-move",
    "the move from etcd",
    (
        Part("restore", "move.restore", "the restore of etcd's snapshot", "etcd-tools"),
        Part("authentication", "move.authentication", "puts through the front as a user"),
    ),
    (
        ROUNDS,
        Option("--nodes", positive, 3, "nodes of both restored clusters"),
        Option("--bytes", positive, 10**9, "bytes of all values", tiny=10**6),
        Option("--snapshot", Path, None, "a snapshot with so many bytes, instead of a new one"),
    ),
    needs="programs front etcd",
)

MIRROR = Benchmark(
    "mirror",
    "the mirror of an etcd",
    (
        Part("following", "mirror.following", "the lag, the memory, and the cost for etcd"),
        Part(
            "catching-up", "mirror_cost.catching_up", "etcd's memory and the speed, against a watch"
        ),
        Part("comparison", "mirror_cost.comparison", "etcd's processor time for `mirror verify`"),
        Part("promotion", "mirror.promotion", "the memory with much data, and `mirror promote`"),
    ),
    (
        ROUNDS,
        SECONDS,
        Option("--outage", positive_float, 20, "seconds of writes to catch up with", tiny=1),
        Option("--revisions", positive, 30_000, "revisions of 1 KiB to catch up with", tiny=1000),
        Option("--keys", positive, 10**6, "keys of the larger comparison", tiny=10_000),
        Option("--bytes", positive, 10**9, "bytes of all values", tiny=10**6),
    ),
    needs="programs etcd etcd-tools",
)

BUS = Benchmark(
    "bus",
    "topics, from C++ and from Python",
    (
        Part(
            "native", "bus_native.against_peers", "C++ against Kafka and NATS", "kafka nats library"
        ),
        Part("large", "bus_native.large", "messages of 1 MB and of 16 MB", "kafka library"),
        Part("long", "bus_native.long_backlog", "memory and start with many jobs", "library"),
        Part("nats", "bus.against_nats", "Python against JetStream with Python", "nats"),
        Part("idle", "bus.idle", "jobs beside idle workers"),
        Part("backlog", "bus.backlog", "deliveries with a long backlog"),
        Part("memory", "bus.memory", "memory after many jobs"),
    ),
    (
        *COMMON,
        Option("--messages", positive, 5_000_000, "messages of `native`", tiny=2000),
        Option("--contents", ("random", "JSON"), None, "what they contain; can be repeated"),
        Option("--peers", names, "Kafka,NATS", "the systems beside Paxledger, or `none`"),
        Option("--backlog", positive, 100_000_000, "jobs of `long`", tiny=20_000),
    ),
    needs="python",
)

ZEROMQ = Benchmark(
    "zeromq",
    "the ZeroMQ front, with programs in C++",
    (
        Part("flood", "zeromq.flood", "PUSH to a subscriber, against NATS and zmq_proxy", "nats"),
        Part("curve", "zeromq.curve", "the same flood with CURVE, and without"),
        Part("workers", "zeromq.workers", "PUSH to four PULL workers, against Kafka", "kafka"),
        Part("burst", "zeromq_overload.burst", "what is kept of PUB while the nodes are down"),
        Part("crowds", "zeromq_overload.crowds", "memory and losses with many large messages"),
        Part("requests", "zeromq.requests", "a publish by REQ; a request and its reply", "library"),
        Part("subscribers", "zeromq.subscribers", "what many subscribers cost the nodes"),
        Part("backlog", "zeromq.backlog", "a node's memory with a long backlog"),
        Part("stalled", "zeromq.stalled", "the front's memory with stalled subscribers"),
    ),
    (
        ROUNDS,
        Option("--messages", positive, 200_000, "of a flood; many subscribers get half", tiny=2000),
        Option("--jobs", positive, 500_000, "messages of `workers`", tiny=2000),
        Option("--burst", positive, 600_000, "messages of `burst`", tiny=2000),
        Option(
            "--crowd", positive, 500, "readers of `crowds`; it has half as many senders", tiny=10
        ),
        Option("--requests", positive, 2000, "calls in turn, and steady messages", tiny=20),
        Option("--readers", positive, 100, "subscribers of `subscribers` and `stalled`", tiny=3),
        Option("--backlog", positive, 1_000_000, "messages of the longer backlog", tiny=5000),
    ),
    needs="programs zeromq",
    objection=lambda options: (
        "--messages, --crowd and --backlog must be at least 10"
        if min(options.messages, options.crowd, options.backlog) < 10
        else None
    ),
)

CELERY = Benchmark(
    "celery",
    "Celery on Paxledger",
    (
        Part("speed", "celery_tasks.speed", "empty tasks against Redis", "redis"),
        Part("crash", "celery_tasks.crash", "the task of a killed worker"),
        Part("memory", "celery_tasks.memory", "memory after many tasks"),
    ),
    (ROUNDS, Option("--seconds", positive_float, 4, "500 tasks for each", tiny=0.02), WRITES),
    needs="python",
    driver="turns.on_each_build",
    takes_against=True,
)

CURVES = Benchmark(
    "curves",
    "what the speed of puts depends on",
    (
        Part("outstanding", "curves.outstanding", "1 to 4,096 outstanding requests"),
        Part("value-bytes", "curves.value_bytes", "values of 16 bytes to 1 MiB"),
        Part("keys", "curves.keys", "10,000 keys and more"),
        Part("nodes", "curves.nodes", "1 to 9 nodes"),
        Part("percent-of-gets", "curves.percent_of_gets", "no gets, half, and only gets"),
        Part("connections", "curves.connections", "1 to 64 connections"),
    ),
    (SECONDS, Option("--keys-max", positive, 1_000_000, "the most keys of a point")),
)

IDLE = Benchmark(
    "idle",
    "three nodes without clients",
    (Part("nodes", "idle.idle_nodes", "their processor time with health checks, and a failover"),),
    (Option("--seconds", positive_float, 15, "length of a round", tiny=0.5), ROUNDS),
    needs="programs etcd",
    operands=SYSTEMS,
    takes_against=True,
)

RETENTION = Benchmark(
    "retention",
    "the block files under a retention by size",
    (Part("bound", "retention.within_bound", "their peak before each pruning"),),
    (
        Option("--history", positive, 100, "the retention in MB", tiny=1),
        Option("--data", positive, 150, "MB of values", tiny=1),
        Option("--rate", positive_float, 10, "MB/s of values"),
        Option("--prunings", positive, 10, "prunings of each node", tiny=1),
        PROGRAMS,
    ),
)

LOSS = Benchmark(
    "loss",
    "how long writes wait when messages are lost, in simulated time",
    (
        Part("brief", "loss.brief", "the slowest write after 20 ms of loss"),
        Part("steady", "loss.steady", "the 99.9th percentile with 2 % and 10 % loss"),
    ),
    (
        Option("--seeds", positive, 3, "seeds of `brief`", tiny=1),
        Option("--seed", positive, 1, "the seed of `steady`"),
        Option("--writes", positive, 10_000, "writes for each figure of `steady`", tiny=50),
    ),
    needs="python",
)

SLIDER = Benchmark(
    "slider",
    "a jump back in the time of a simulation, against simulating the run",
    (Part("jump", "slider.jump", "from the end of the run to just before it"),),
    (ROUNDS, Option("--duration", positive_float, 60, "simulated seconds of the run", tiny=3)),
    needs="python",
)

CHECKS = Benchmark(
    "checks",
    "which classic mistakes `lab.check` finds",
    (Part("mistakes", "checks.find_mistakes", "each PAIR of a mistake and its repaired twin"),),
    (
        Option("--seeds", positive, 10, "seeds for each program", tiny=1),
        Option("--first-seed", int, 1, "the first of them"),
        Option("--duration", positive_float, 10, "seconds of each check", tiny=3),
    ),
    needs="python",
    operands=Option("pairs", str, [], "pairs of bench/mistakes.py, instead of all"),
)

BUILD = Benchmark(
    "build",
    "the time to build HEAD, beside that of an earlier COMMIT",
    (Part("times", "build_time.build_times", "`make up`, the tests, and `pip install`"),),
    (
        Option("--wall", bool, False, "only the elapsed time of the build of `make up`"),
        Option("--rounds", positive, 1, "builds of each commit for --wall"),
    ),
    needs="",
    operands=Option("commits", str, [], "the earlier commit, and a later one instead of HEAD"),
    in_all=None,
    objection=lambda options: (
        None if len(options.commits) in (1, 2) else "give one commit, or an earlier and a later one"
    ),
)

BENCHMARKS = {
    each.name: each
    for each in (
        *(SPEED, COMPARE, CLIENTS, LEADER, FAULTS, SECURED, VALUES, LARGE, LARGE_NODE),
        *(FEATURES, COORDINATION, LOSS, SLIDER, TRACE),
        *(ETCD_FRONT, KUBERNETES, ETCD_MOVE, MIRROR, BUS, ZEROMQ, CELERY),
        *(CURVES, IDLE, RETENTION, CHECKS, BUILD),
    )
}
