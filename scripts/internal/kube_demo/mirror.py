"""The store of `make demo MIRROR=1`: a real etcd, and a secured node that mirrors it."""

from __future__ import annotations

import contextlib
import json
import subprocess
from pathlib import Path

from .processes import ROOT, Process
from .store import PAXLEDGER, Store, answers, reserve_address

ETCD = ROOT / "build/etcd/bin/etcd"

CONFIGURATION = """cluster: kubernetes-demo
data_dir: data
nodes:
  - {{id: 1, peer: {peer}, client: {client}, http: {http}, key: "{key}"}}
history: 7d
mirror:
  from: ["{etcd}"]
"""


def start_etcd(folder: Path, stack: contextlib.ExitStack) -> Store:
    """Start an etcd of one member in `folder`, which runs until the stack closes."""
    address = reserve_address(stack)
    url, peer = f"http://{address}", f"http://{reserve_address(stack)}"
    command = [
        *(str(ETCD), "--name=demo", "--data-dir=etcd", f"--initial-cluster=demo={peer}"),
        *(f"--listen-client-urls={url}", f"--advertise-client-urls={url}"),
        *(f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"),
    ]
    etcd = stack.enter_context(Process(command, folder / "etcd.log"))
    etcd.wait_until(lambda: answers(address, "/health"))
    return Store(url, folder / "cluster.yaml", [etcd])


def start_mirror(store: Store, stack: contextlib.ExitStack) -> None:
    """Do what `paxledger mirror start` does, but with processes that end with the demo."""
    folder = store.configuration.parent
    keygen = [PAXLEDGER, "keygen", folder / "data/node-1.key"]
    key = subprocess.check_output(list(map(str, keygen)), text=True).strip()
    addresses = {name: reserve_address(stack) for name in ("peer", "client", "http")}
    store.configuration.write_text(CONFIGURATION.format(key=key, etcd=store.etcd_url, **addresses))
    file = ("-f", str(store.configuration))

    serve = [f"{PAXLEDGER}d", *file, "--node", "1", "--initialise"]
    node = stack.enter_context(Process(serve, folder / "node-1.log"))
    node.wait_until(lambda: answers(addresses["http"], "/readyz"))

    def has_copied() -> bool:
        count = [str(PAXLEDGER), "scan", "--count", "-o", "json", *file]
        done = subprocess.run(count, capture_output=True, check=False)
        return done.returncode == 0 and json.loads(done.stdout)["count"] > 0

    follow = [str(PAXLEDGER), "mirror", "run", *file]
    stack.enter_context(Process(follow, folder / "mirror.log")).wait_until(has_copied)
