"""`backup` of both clients. tests/unit/backup covers the files themselves."""

from __future__ import annotations

import asyncio
import signal
import socket
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from client_fixtures import finish_script, start_script
from coordination_fixtures import LONG, SOON

import paxledger
from cluster_fixtures import MakeCluster


@pytest.mark.quick
def test_the_command_line_verifies_a_backup(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster, file = make_cluster(1, with_keys=True).start(), tmp_path / "monday.backup"
    with paxledger.Client(cluster.config, timeout=SOON) as db:
        revision = db.put("k", "v")
        saved = db.backup(file)
    assert (saved.file, saved.keys, saved.lacks) == (file, 1, ())
    assert saved.revision >= revision
    verified = cluster.json("verify", file)
    assert (verified["revision"], verified["height"]) == (saved.revision, saved.height)


def test_asyncio_continues_and_rotates_a_folder(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster, folder = make_cluster(1).start(), tmp_path / "backups"
    first = Path(cluster.json("backup", folder, "--history", "--keep", 1)["file"])

    async def main() -> None:
        async with paxledger.AsyncClient(cluster.config, timeout=SOON) as db:
            revision = await db.put("k", "v")
            saved = await db.backup(folder, history=True, keep=1)
            assert (saved.file, saved.first_revision, saved.revision) == (first, 0, revision)
            assert saved.new_blocks > 0
            saved = await db.backup(folder, history=True, keep=1, new_after=timedelta(0))
            assert saved.removed == (first.name,)
            assert list(folder.glob("*.backup")) == [saved.file]

    asyncio.run(main())


def test_an_incomplete_backup_raises(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster, folder = make_cluster(1).start(), tmp_path / "backups"
    with paxledger.Client(cluster.config, timeout=SOON) as db:
        first = db.backup(folder, history=True, keep=1).file
        first.write_bytes(first.read_bytes()[:-1])
        with pytest.raises(paxledger.IncompleteBackup, match="truncated") as caught:
            db.backup(folder, history=True, keep=1)
    assert cluster.json("verify", caught.value.backup.file)["ok"]


def test_a_backup_trusts_the_keys_of_its_client(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster, other = make_cluster(1).start(), make_cluster(1, name="other").start()
    keys, file = tmp_path / "other.pub", tmp_path / "monday.backup"
    keys.write_text(other.command("member", "keys").stdout)
    with (
        paxledger.Client(cluster.config, keys=keys, timeout=SOON) as db,
        pytest.raises(paxledger.VerificationError),
    ):
        db.backup(file)
    assert not file.exists()


@pytest.mark.parametrize(
    "options",
    [
        {"keep": 1},
        {"history": True, "keep": 0},
        {"history": True, "new_after": 60},
        {"history": True, "keep": 1, "new_after": -1},
    ],
)
def test_wrong_options_create_nothing(silent: str, tmp_path: Path, options: dict[str, Any]) -> None:
    with paxledger.Client(silent) as db, pytest.raises(paxledger.BadRequest):
        db.backup(tmp_path / "backups", **options)
    assert not (tmp_path / "backups").exists()


def test_closing_the_client_stops_a_backup(silent: str, tmp_path: Path) -> None:
    async def main() -> None:
        async with paxledger.AsyncClient(silent) as db:
            running = asyncio.create_task(db.backup(tmp_path / "monday.backup", timeout=LONG))
            await asyncio.sleep(0)
        with pytest.raises(paxledger.ShuttingDown):
            await asyncio.wait_for(running, SOON)

    asyncio.run(main())


INTERRUPTED = """
import asyncio, sys, paxledger

kind, endpoint, file = sys.argv[1:]
db = getattr(paxledger, kind)(endpoint)
try:
    if kind == "AsyncClient":
        asyncio.run(db.backup(file, timeout=3600))
    else:
        db.backup(file, timeout=3600)
except KeyboardInterrupt:
    # The thread of the backup has ended, although its client is still open.
    print(paxledger._core.await_waiters(10), db.closed)
"""


@pytest.mark.parametrize("kind", ["Client", "AsyncClient"])
def test_ctrl_c_stops_a_backup(tmp_path: Path, kind: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(SOON)
        endpoint = f"127.0.0.1:{server.getsockname()[1]}"
        script = start_script(tmp_path, INTERRUPTED, kind, endpoint, str(tmp_path / "file"))
        try:
            with server.accept()[0]:
                script.send_signal(signal.SIGINT)
                assert finish_script(script) == "True False\n"
        finally:
            script.kill()
