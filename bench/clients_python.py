"""One process of Python clients for bench/clients.py, with the options of `paxledger bench`.

It imports only the client that it measures, and by default only uses what release 0.3.0 offers.
"""

from __future__ import annotations

import argparse
import os
import random
import sys
import time
from collections.abc import Callable

LEASE_SECONDS = 60
Request = Callable[[bytes], object]  # gets or puts a key, and waits for the answer


def report(began: float, done: int) -> None:
    """Print a line as `paxledger bench` does, with the count since the previous line."""
    print(f"{time.monotonic() - began:6.1f} s  {done:8} done", file=sys.stderr, flush=True)


def paxledger_request(options: argparse.Namespace, value: bytes) -> Request:
    """Connect Paxledger's blocking client."""
    import paxledger

    db = paxledger.Client(options.address, timeout=options.timeout)
    if options.workload == "get":
        return lambda key: db.get(key)
    return lambda key: db.put(key, value)


def etcd_request(options: argparse.Namespace, value: bytes) -> Request:
    """Connect the blocking stub of grpcio, without a client library on top of it."""
    import grpc  # type: ignore[import-untyped]
    from aetcd import rpc  # type: ignore[import-untyped]

    # etcd's own client takes the members in turn. grpcio alone would stay at the first, a follower.
    settings = [("grpc.enable_http_proxy", 0), ("grpc.lb_policy_name", "round_robin")]
    stub = rpc.KVStub(grpc.insecure_channel(f"ipv4:{options.address}", settings))
    if options.workload == "get":
        return lambda key: stub.Range(rpc.RangeRequest(key=key), options.timeout).kvs[0].value
    return lambda key: stub.Put(rpc.PutRequest(key=key, value=value), options.timeout)


def load(options: argparse.Namespace) -> None:
    """Make one request after the other, and report every second."""
    connect = etcd_request if options.system == "etcd" else paxledger_request
    request = connect(options, random.randbytes(options.value_bytes))
    keys = [b"bench/%08d" % number for number in range(options.keys)]
    request(keys[0])
    began = time.monotonic()
    for second in range(1, round(options.duration) + 1):
        done = 0
        while time.monotonic() < began + second:
            request(random.choice(keys))
            done += 1
        report(began, done)


def idle(options: argparse.Namespace) -> None:
    """Open clients of Paxledger and report. When the input ends, check them and report again."""
    import paxledger

    began = time.monotonic()
    settings = {"watch_failover": options.watch_failover} if options.watch_failover else {}
    clients = []
    for number in range(options.connections):
        key = f"idle/{os.getpid()}/{number}"
        db = paxledger.Client(options.address, timeout=options.timeout, **settings)
        lease = db.lease(ttl=LEASE_SECONDS)
        db.put(key, b"first", lease=lease)
        watch = db.watch(key=key)
        watch.next(timeout=0)
        clients.append((key, db, lease, watch))
    report(began, len(clients))
    sys.stdin.read()
    for key, db, lease, watch in clients:
        db.put(key, b"last", lease=lease)  # fails if the lease has expired
        change = watch.next(timeout=options.timeout)
        if change is None or change.value != b"last":
            sys.exit(f"the watch of {key} missed its change")
    report(began, len(clients))
    time.sleep(options.duration)  # The benchmark ends this process once all have reported.


def seconds(text: str) -> float:
    """Parse a time such as 30s or 500ms."""
    return float(text[:-2]) / 1000 if text.endswith("ms") else float(text.removesuffix("s"))


def main() -> None:
    """Run the program."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("system", choices=("paxledger", "etcd"))
    parser.add_argument("address")
    parser.add_argument("--workload", choices=("get", "put", "idle"), required=True)
    for name in ("--connections", "--keys", "--value-bytes"):
        parser.add_argument(name, type=int, required=True)
    for name in ("--duration", "--timeout"):
        parser.add_argument(name, type=seconds, required=True)
    parser.add_argument("--watch-failover", type=seconds)
    options, _ = parser.parse_known_args()
    if options.workload == "idle":
        idle(options)
    else:
        load(options)


if __name__ == "__main__":
    main()
