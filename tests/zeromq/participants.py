"""Who takes part in the fault test: the topics, their programs, entries and links."""

from __future__ import annotations

import os
import random
from typing import Any

from accounting.record import DEFAULT_QUEUE, Program, Topic
from cluster import Cluster
from curve_keys import KeyPair
from links import Link
from middles import loopback
from peers import GENERAL_LIBRARIES, LIBRARIES, Peer
from ports import PortBlock
from socket_options import Setup, draw_setup

CHOSEN = os.environ.get("PAXLEDGER_ZEROMQ_LIBRARIES", ",".join(LIBRARIES)).split(",")
# These named subscribers may lose a part of their queue. The others have the default.
SHORT_RESENDS = {"news-libzmq-sub-named": 200, "news-pyzmq-xsub-named": 0}


class Participants:
    """Programs on all libraries with default sockets, and pyzmq programs with drawn ones.

    pyzmq and libzmq always take part. Only the topic `bulk` has no steady traffic.
    """

    def __init__(self, cluster: Cluster, chance: random.Random) -> None:
        self.topics: dict[str, Topic] = {}
        self.peers: dict[str, Peer] = {}
        self.links: dict[str, Link] = {}  # by the name of the program
        self.entries: list[dict[str, Any]] = []
        self.drawn: list[Peer] = []
        self._cluster = cluster
        self._chance = chance
        self._drawn_ports = PortBlock()
        self._front_keys = KeyPair(cluster.root, "front")
        self._program_keys = KeyPair(cluster.root, "program")
        self._libraries = [
            name for name in GENERAL_LIBRARIES if name in (*CHOSEN, "pyzmq", "libzmq")
        ]
        self._add_news()
        self._add_groups()
        self._add_others()
        self._add_drawn_topics()

    def close(self) -> None:
        for peer in self.peers.values():
            peer.kill()
        for link in self.links.values():
            link.close()
        self._drawn_ports.close()

    def _entry(self, topic: str, address: str = "", way: str = "bind", **keys: object) -> str:
        address = address or loopback(self._cluster.take_port())
        self.entries.append({"topic": topic, way: address, **keys})
        return address

    def _join(self, topic: str, peer: Peer) -> None:
        self.topics.setdefault(topic, Topic(topic)).programs.append(peer.record)
        self.peers[peer.record.name] = peer

    # ---- default sockets

    def _add(self, topic: str, library: str, kind: str, address: str, **facts: Any) -> None:
        name = f"{topic}-{library}-{kind}{'-named' if facts.get('is_named') else ''}"
        record = Program(name, kind, gives_receipts=LIBRARIES[library].zmtp > (3, 0), **facts)
        self._join(topic, Peer(library, record, address, self._cluster.root))

    def _add_named(
        self, topic: str, library: str, kind: str = "sub", address: str = "", **facts: Any
    ) -> str:
        name = f"{topic}-{library}-{kind}-named"
        resend = {"resend": SHORT_RESENDS[name]} if name in SHORT_RESENDS else {}
        address = self._entry(topic, address, subscriber=f"{library}-{kind}", **resend)
        self._add(topic, library, kind, address, is_named=True, **resend, **facts)
        return address

    def _add_news(self) -> None:
        address = self._entry("news")
        for library in self._libraries:
            self._add("news", library, "pub", address)
            self._add_named("news", library)
        for kind in "xpub", "push", "req", "dealer", "sub":
            self._add("news", "pyzmq", kind, address)
        if "jeromq" in CHOSEN:
            self._add("news", "jeromq", "req", address)
        if "go" in CHOSEN:
            self._add("news", "go", "sub", address, prefix=b"news-pyzmq")
        self._add_named("news", "pyzmq", "xsub", prefix=b"news-pyzmq-p")

    def _add_groups(self) -> None:
        jobs = self._entry("jobs", group="workers")
        calls = self._entry("calls", group="workers")
        for library in self._libraries:
            self._add("jobs", library, "push", jobs)
            self._add("jobs", library, "pull", jobs)
            self._add("calls", library, "req", calls)
            self._add("calls", library, "rep", calls)
        self._add("calls", "pyzmq", "dealer", calls)

    def _add_others(self) -> None:
        self._add("blocks", "pyzmq", "pub", "@" + self._entry("blocks", way="connect"))
        library = "node" if "node" in CHOSEN else "pyzmq"
        self._add_named("blocks", library, address=f"ipc://{self._cluster.root}/blocks")

        if "bluesky" in CHOSEN:
            self._add("scans", "bluesky", "pub", self._add_named("scans", "bluesky"))

        self.bulk_address = self._add_named("bulk", "pyzmq")
        self._add("bulk", "pyzmq", "pub", self.bulk_address)
        self._add("bulk", "pyzmq", "push", self.bulk_address)
        self._add("bulk", "pyzmq", "sub", self._entry("bulk"))

    # ---- drawn sockets

    def _add_drawn_topics(self) -> None:
        for kind in "push", "push", "pub", "sub":
            self._add_drawn("feed", kind)
        for name in "first", "second":
            self._add_drawn("feed", "sub", subscriber=name)
        self._add_drawn("feed", "sub", subscriber="exact", acknowledges=True)
        for kind in "push", "pull":
            self._add_drawn("tasks", kind, group="workers")
        for kind in "req", "dealer", "rep":
            self._add_drawn("asks", kind, group="workers")

    def _add_drawn(self, topic: str, kind: str, acknowledges: bool = False, **keys: Any) -> None:
        """Add an entry with its program. Workers that connect come in pairs."""
        setup = draw_setup(kind, self._chance)
        if (kind == "pull" or "subscriber" in keys) and setup.queue != DEFAULT_QUEUE:
            keys["resend"] = setup.queue
        options = dict(setup.options)
        if setup.has_curve:
            keys["curve"], curve_options = self._curve_for(kind, setup)
            options.update(curve_options)

        port = self._drawn_ports.take()
        for _ in range(2 if kind in ("pull", "rep") and not setup.binds else 1):
            record = Program(
                f"{topic}-{kind}-{len(self.drawn)}",
                kind,
                is_named="subscriber" in keys,
                resend=setup.queue,
                acknowledges=acknowledges,
                stops_cleanly=False,
                **setup.facts(),
            )
            dialed = self._add_link(record.name, port, setup) if setup.has_link else port
            address = f"@{loopback(port)}" if setup.binds else loopback(dialed)
            self.drawn.append(Peer("pyzmq", record, address, self._cluster.root, options))
            self._join(topic, self.drawn[-1])
        if setup.binds:
            self._entry(topic, loopback(dialed), "connect", **keys)
        else:
            self._entry(topic, loopback(port), **keys)

    def _add_link(self, program: str, target_port: int, setup: Setup) -> int:
        port = self._drawn_ports.take()
        self.links[program] = Link(port, target_port, front_dials=setup.binds)
        return port

    def _curve_for(self, kind: str, setup: Setup) -> tuple[dict[str, str], dict[str, Any]]:
        """Return the key of the entry, and the options. The side that binds is the server."""
        front, program = self._front_keys, self._program_keys
        if setup.binds:
            return front.client_entry(program, kind), program.server_options()
        return front.server_entry(program), program.client_options(front)
