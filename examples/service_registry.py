"""A service registry: each server has a key for as long as it lives.

    python service_registry.py

A server writes its address with a lease, which its client renews. A load balancer watches these
keys. A server that stops leaves at once; one that is killed leaves when its lease expires.
"""

from __future__ import annotations

import contextlib
import multiprocessing
import signal
import sys
from collections.abc import Callable

import paxledger

PREFIX = "service/"
TTL_S = 3


def serve(cluster_file: str, name: str, address: str) -> None:
    """Stays registered until SIGTERM."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with paxledger.Client(cluster_file, codec="str") as db:
        while True:  # register again if the cluster was out of reach for too long
            with contextlib.suppress(paxledger.LockLost), db.lease(ttl=TTL_S) as lease:
                db.put(PREFIX + name, address, lease=lease)
                lease.wait_lost()


def follow(watch: paxledger.Watch, servers: dict[str, str], until: Callable[[], bool]) -> None:
    """Keeps `servers` up to date, as a load balancer would."""
    while not until():
        change = next(watch)
        name = change.key.removeprefix(PREFIX)
        if change.deleted:
            del servers[name]
            print(f"{name} {'expired' if change.expired else 'left'}")
        else:
            servers[name] = change.value
            print(f"{name} joined at {change.value}")


def main() -> None:
    """Starts three servers, stops one and kills one."""
    process = multiprocessing.get_context("spawn").Process
    with paxledger.Cluster(nodes=3) as cluster:
        watch = cluster.client(codec="str").watch(PREFIX, initial=True)
        servers: dict[str, str] = {}
        one, two, three = processes = [
            process(target=serve, args=(cluster.file, f"web-{n}", f"10.0.0.{n}:80"), daemon=True)
            for n in (1, 2, 3)
        ]
        for server in processes:
            server.start()
        follow(watch, servers, until=lambda: len(servers) == 3)

        one.terminate()
        two.kill()
        follow(watch, servers, until=lambda: list(servers) == ["web-3"])
        print(f"still there: {', '.join(servers)}")

        three.terminate()
        for server in processes:
            server.join()


if __name__ == "__main__":
    main()
