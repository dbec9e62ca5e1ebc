"""A real etcd with a secured mirror beside it, for the tests of `--into-etcd`."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from cluster import COMMAND, Cluster, Server
from console import Console
from etcd_front import Gateway
from etcd_stores import EtcdStore
from outside import installed
from waiting import wait_until


class MirroredEtcd:
    """The mirror makes its first copy when `follow` is first called."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack, members: int = 1) -> None:
        self.store = stack.enter_context(EtcdStore(installed("bin/etcd"), folder, members))
        self.etcd = self.store.servers[0]
        settings = f'history: 7d\nmirror: {{from: "{self.store.urls}"}}\n'
        self.cluster = Cluster(folder / "store", 1, settings=settings, with_keys=True)
        stack.callback(self.cluster.close)
        self.cluster.start()
        self.follower = Server("the mirror", folder / "mirror.log")
        stack.callback(lambda: self.follower.running and self.follower.kill())

    def follow(self) -> int:
        """Starts the mirror's process, and returns the revision that it has reached."""
        self.follower.launch([str(COMMAND), "mirror", "run", "-f", str(self.cluster.config)])
        return self.revision()

    def etcd_revision(self) -> int:
        return self.etcd.call("kv/range", key=b"any")["header"]["revision"]

    def revision(self) -> int:
        """Returns etcd's revision, once the mirror has it."""
        revision = self.etcd_revision()

        def has_it() -> bool:
            status = self.cluster.nodes[0].status()
            if status["revision"] < revision:
                return False
            return not status["mirror"]["copying"] and not status["mirror"]["problem"]

        wait_until(f"the mirror has revision {revision}", has_it, 60)
        return revision

    @contextlib.contextmanager
    def gap(self) -> Iterator[int]:
        """The mirror misses the changes of the `with` block. It gives the revision before them."""
        before = self.revision()
        self.follower.stop()
        yield before
        self.etcd.call("kv/put", key=b"end-of-gap")
        self.etcd.call("kv/compaction", revision=self.etcd_revision(), physical=True)
        self.follow()


def save_snapshot(etcd: Gateway, folder: Path, name: str = "snapshot.db") -> Path:
    """Writes the same file as `etcdctl snapshot save`."""
    with etcd.stream("maintenance/snapshot") as parts:
        (folder / name).write_bytes(b"".join(part["blob"] for part in parts))
    return folder / name


def allow_undo(console: Console) -> None:
    """Lets later orders use the secret link, if the console has printed one."""
    console.token = console.undo_url.partition("token=")[2].partition("#")[0]
