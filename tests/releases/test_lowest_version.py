"""Two of three nodes bring a cluster of a release before 0.5.0 to cluster version 5."""

import contextlib
import json

import pytest

from cluster import DAEMON, Server
from folder import Folder
from paxledger import audit
from sample_keys import check_scan
from test_samples import HERE, unpack
from waiting import wait_until


@pytest.mark.parametrize("release", ["a7a69db", "327ff43", "85e0529", "88e8cea"])
def test_a_majority_raises_the_version_and_the_third_node_follows(release, tmp_path):
    unpack(HERE / release / "killed.tar.xz", tmp_path)
    expected = json.loads((tmp_path / "expected.json").read_text(encoding="utf-8"))
    with contextlib.closing(Folder(tmp_path)) as folder, contextlib.ExitStack() as nodes:
        folder.use_free_ports()

        def start(node):
            server = Server(f"node {node}", tmp_path / f"node-{node}.log")
            server.launch([str(DAEMON), "--config", str(tmp_path / "cluster.yaml"), "--node", node])
            nodes.callback(server.stop)

        def versions():
            status = json.loads(folder.run("status", "-o", "json").stdout)
            return [node.get("versions", {}).get("cluster") for node in status["nodes"]]

        start("1")
        start("2")
        check_scan(folder, expected)
        folder.json("increment", "new counter", "--ttl", "1h")  # needs version 4
        wait_until("two nodes have the version", lambda: versions().count(5) == 2)
        start("3")
        wait_until("all three rise further", lambda: versions() == [6, 6, 6])
        assert folder.json("verify", "--outcomes")["ok"]
    assert audit.main([str(tmp_path / "data")]) == 0
