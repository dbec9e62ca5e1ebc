"""The JSON fields and metrics of a mirror, as facts for `surface.py`.

The mirror follows an etcd front, so these facts need no etcd.
"""

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

import yaml

import kubernetes_files
from answer_surface import Facts, fields, http_facts
from etcd_front import Gateway
from folder import Folder
from mirrors import Mirror
from sample_content import REFUSED
from sample_etcd import front_of

# They run in this order, on a mirror that has missed revision 5.
COMMANDS = [
    "mirror verify", "status", "history k", "diff --since 4", "activity", "scan --at 5", "put k v",
    "kube changes -n shop --since 3", "kube history cm/settings -n shop",
    "undo --key k --into-etcd --yes",
    "kube undelete -n shop --since 4 --settle 1ms --into-etcd --yes",
    "mirror promote --still 10ms --yes",
]  # fmt: skip
REFUSED_COMMANDS = ("scan --at 5", "put k v")


@contextlib.contextmanager
def source_in(path: Path) -> Iterator[Gateway]:
    doors = ("peer", "client", "http", "etcd")
    node = {"id": 1} | {door: f"127.0.0.1:{port}" for port, door in enumerate(doors, 1)}
    path.mkdir(parents=True)
    (path / "cluster.yaml").write_text(yaml.safe_dump({"cluster": "source", "nodes": [node]}))
    with contextlib.closing(Folder(path)) as folder:
        folder.use_free_ports()
        folder.json("up")
        yield front_of(folder)


def put(source: Gateway, key: str, value: str) -> int:
    return source.call("kv/put", key=key.encode(), value=value.encode())["header"]["revision"]


def answer_facts(mirror: Mirror, command: str, *options: str) -> list[str]:
    code = REFUSED if command in REFUSED_COMMANDS else 0
    return list(fields(mirror.json(*command.split(), *options, code=code), f"{command}: "))


def of_mirror(facts: list[str]) -> list[str]:
    return [fact for fact in facts if "mirror" in fact]


def facts(path: Path) -> Facts:
    """Runs a mirror and its source in `path`."""
    with source_in(path / "source") as source, Mirror(path / "mirror") as mirror:
        for key, value in (kubernetes_files.SHOP | {"k": "copied"}).items():
            put(source, key, value)
        answers = answer_facts(mirror, "mirror start --no-start", "--from", source.url)
        mirror.use_own_ports()
        answers += answer_facts(mirror, "mirror start", "--from", source.url)

        mirror.run("down")
        put(source, "k", "missed")
        end_of_gap = put(source, "k", "listed")
        source.call("kv/compaction", revision=end_of_gap)
        mirror.run("up")
        mirror.wait_for(end_of_gap)
        source.call("kv/deleterange", key=b"/registry/configmaps/shop/settings")
        put(source, "k", "followed")

        for command in COMMANDS:
            mirror.wait_for(source.call("kv/range", key=b"k")["header"]["revision"])
            found = answer_facts(mirror, command)
            answers += of_mirror(found) if command == "status" else found
            if command == "status":
                (address,) = re.findall(r'http: "([\d.:]+)', mirror.config.read_text())
                served = http_facts(address)
    return {
        "mirror json": answers,
        "mirror status": of_mirror(served["status"]),
        "mirror metrics": of_mirror(served["metrics"]),
    }
