"""The stored mirrors of a release follow etcd again, undo a change in it, and are promoted."""

import contextlib
import json
import os
import re
from collections.abc import Iterator

import pytest

import sample_mirror
from etcd_front import Gateway, Server
from folder import Folder
from outside import installed
from ports import PortBlock
from sample_json import Object, check_includes
from sample_keys import values
from test_samples import HERE, unpack
from waiting import wait_until

SAMPLES = sorted(path for path in HERE.glob("*/mirror*.tar.xz") if "promoted" not in path.name)
# etcd derives the id of its cluster from this address, and a single member never dials it.
ADVERTISED_PEER = "http://127.0.0.1:26000"


@contextlib.contextmanager
def empty_etcd(folder: Folder) -> Iterator[Gateway]:
    """Runs an etcd at the address and with the cluster id that the mirror knows."""
    (port,) = re.findall(r"http://127\.0\.0\.1:(\d+)", (folder.path / "cluster.yaml").read_text())
    server = Server(int(port), folder.path / "etcd.log")
    with contextlib.closing(PortBlock()) as ports:
        server.arguments = [
            installed(os.environ.get("PAXLEDGER_ETCD_BUILD", "bin")) / "etcd",
            *("--data-dir", folder.path / "etcd", "--max-request-bytes", 4 << 20),
            *("--listen-client-urls", server.url, "--advertise-client-urls", server.url),
            *("--listen-peer-urls", f"http://127.0.0.1:{ports.take()}"),
            *("--initial-advertise-peer-urls", ADVERTISED_PEER),
            *("--initial-cluster", f"default={ADVERTISED_PEER}"),
        ]
        server.start()
        try:
            yield server
        finally:
            server.kill()


def repeat_calls(etcd: Gateway, calls: list[Object]) -> Gateway:
    """Gives etcd the revisions that the mirror has copied. Returns the calls of its user root."""
    for call in calls:
        etcd.call(call["method"], **call["request"])
        if call["method"] == "auth/enable":
            etcd = etcd.log_in("root", "password of root")
    return etcd


def revision_of(etcd: Gateway) -> int:
    return etcd.call("kv/range", key=b"any")["header"]["revision"]


def wait_until_followed(folder: Folder, etcd: Gateway) -> None:
    revision = revision_of(etcd)
    wait_until(
        f"the mirror has revision {revision}",
        lambda: sample_mirror.has_followed(folder, revision),
        60,
    )


@pytest.mark.parametrize("sample", SAMPLES, ids=lambda path: str(path.relative_to(HERE)))
def test_a_stored_mirror_continues_without_a_new_gap(sample, tmp_path):
    unpack(sample, tmp_path)
    expected = json.loads((tmp_path / "expected.json").read_text(encoding="utf-8"))
    with contextlib.closing(Folder(tmp_path)) as folder:
        folder.use_free_ports()
        with empty_etcd(folder) as server:
            etcd = repeat_calls(server, expected["calls"])
            assert revision_of(etcd) == expected["revision"]
            folder.json("up")
            etcd.call("kv/put", key=b"config/mode", value=b"after the upgrade")
            wait_until_followed(folder, etcd)
            check_includes(sample_mirror.status_of(folder)["mirror"], expected["mirror"], "mirror")

            prefix, since = expected["past"]["prefix"], expected["past"]["revision"]
            folder.json("undo", "--prefix", prefix, "--since", since, "--into-etcd", "--yes")
            wait_until_followed(folder, etcd)
            assert values(folder.json("scan", prefix)["items"]) == values(expected["past"]["items"])
            # This uses the comparison and the accounts that the release has stored.
            folder.json("mirror", "promote", "--yes", "--still", "10ms")
        sample_mirror.check_takes_over(folder, expected)
