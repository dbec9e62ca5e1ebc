"""More or fewer `nodes` in cluster.yaml, as `up` and `restart` apply that."""

from __future__ import annotations

import itertools
import json
import re
import shutil
import subprocess

import pytest

from cluster import COMMAND, NO_QUORUM
from etcd_front import Gateway, require_front
from waiting import scaled, wait_until

USAGE = 2


class Folder:
    """A folder whose cluster.yaml has only a number of nodes. The cluster has the key `kept`."""

    def __init__(self, root):
        self.file, self.data = root / "cluster.yaml", root / "data"

    def start(self, nodes):
        self.edit(nodes)
        self.run("up")
        self.run("put kept yes")

    def edit(self, nodes):
        self.file.write_text(f"nodes: {nodes}\nfault_injection: true\n")

    def command(self, words):
        return [COMMAND, "-f", self.file, *words.split()]

    def run(self, words, code=0):
        done = subprocess.run(
            self.command(words), capture_output=True, text=True, timeout=scaled(120)
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def status(self):
        return json.loads(
            subprocess.run(self.command("status -o json"), capture_output=True).stdout
        )

    def running(self):
        return sorted(int(file.stem[5:]) for file in self.data.glob("node-*.pid"))

    def check(self, voters, running=None):
        """The file is applied: nothing is left to say, and the data is there."""
        assert "warning" not in re.sub(".*even number.*", "", self.run("up"))
        assert self.status()["voters"] == voters and self.running() == (running or voters)
        wait_until("all vote", lambda: self.status()["survives"] == (len(voters) - 1) // 2)
        assert self.run("get kept").strip() == "yes"


@pytest.fixture
def folder(tmp_path):
    folder = Folder(tmp_path)
    yield folder
    folder.run("down")
    assert not folder.running()


@pytest.mark.quick
def test_up_adds_voters_and_restart_removes_them(folder):
    folder.start(3)
    folder.edit(5)
    assert "nodes 4, 5: new in the file and not voting yet" in folder.status()["summary"]
    assert "added nodes 4, 5 to the voters" in folder.run("up")
    folder.check([1, 2, 3, 4, 5])

    folder.run("member lead 5")
    folder.edit(3)
    for said in (folder.run("status"), folder.run("up", code=USAGE)):
        assert re.search("`nodes` .* lacks nodes 4, 5.* `paxledger restart`", said)
    assert "nodes 4, 5 from the voters" in folder.run("restart")
    folder.check([1, 2, 3])
    assert (folder.data / "node-5/identity").exists()


@pytest.mark.long
def test_a_removed_voter_stays_so_and_is_not_counted(folder):
    folder.start(3)
    folder.run("member remove 2")
    folder.run("down")
    shutil.rmtree(folder.data / "node-2")
    folder.edit(4)
    assert "4 of 4 nodes, but node 2 does not vote" in folder.run("up")
    assert re.search(r"node 2 .* serves no reads, non-voting", folder.run("status"))
    folder.run("restart")
    folder.check([1, 3, 4], running=[1, 2, 3, 4])


@pytest.mark.long
@pytest.mark.parametrize("is_of_last_release", [False, True])
def test_a_stopped_cluster_changes_by_more_than_its_majority(folder, is_of_last_release):
    def stop_and_edit(nodes):
        folder.run("down")
        if is_of_last_release:
            for file in (folder.data / "roster", *folder.data.glob("*.settings")):
                file.unlink()
        folder.edit(nodes)

    folder.start(1)
    stop_and_edit(5)
    folder.run("up")
    folder.check([1, 2, 3, 4, 5])
    stop_and_edit(1)
    assert "lacks nodes 2, 3, 4, 5" in folder.run("up", code=USAGE)
    folder.run("put late yes")
    folder.run("restart")
    folder.check([1])
    folder.edit(3)
    folder.run("restart")
    folder.check([1, 2, 3])
    assert folder.run("get late --node 3").strip() == "yes"


@pytest.mark.long
def test_no_voter_leaves_while_one_that_stays_is_unhealthy(folder):
    folder.start(5)
    folder.run("fault isolate 3")
    folder.edit(3)
    said = folder.run("restart --wait 3s", code=NO_QUORUM)
    assert "`nodes` is not applied" in said and "unlike node 3" in said
    assert folder.status()["voters"] == folder.running() == [1, 2, 3, 4, 5]
    folder.run("fault heal")
    folder.run("restart")
    folder.check([1, 2, 3])


@pytest.mark.long
def test_a_node_whose_disk_is_gone_can_leave(folder):
    folder.start(3)
    folder.run("fault kill 3")
    shutil.rmtree(folder.data / "node-3")
    folder.edit(2)
    assert "node 3 has left the cluster\n" in folder.run("restart")
    folder.check([1, 2])


@pytest.mark.long
def test_up_lets_go_of_a_node_that_was_removed_from_the_voters_and_the_file(folder):
    folder.start(2)
    folder.run("member remove 2")
    assert "node 2: no vote, so the cluster stops with node 1" in folder.run("status")
    folder.run("down")
    folder.edit(1)
    said = folder.run("up", code=USAGE)  # Node 1 had to start with node 2 as its peer.
    assert "node 2 has left" in said and "`paxledger restart` applies it" in said
    folder.run("restart")
    folder.check([1])


@pytest.mark.long
@pytest.mark.parametrize("goes_back", [False, True])
@pytest.mark.parametrize(("before", "after"), [(1, 3), (3, 1)])
def test_the_next_restart_finishes_a_change_that_was_killed(folder, before, after, goes_back):
    """It kills the command after its first line of progress, then after its second, and so on."""
    folder.start(before)
    for lines in itertools.count(1):
        folder.edit(after)
        with subprocess.Popen(
            folder.command("restart"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as restart:
            said = [restart.stdout.readline() for _ in range(lines)]
            restart.kill()
        for nodes in (before,) if goes_back else (after, before):
            folder.edit(nodes)
            folder.run("restart")
            folder.check(list(range(1, nodes + 1)))
        if said[-1].startswith("restarted") or not said[-1]:
            break


@pytest.mark.long
def test_a_secured_cluster_on_one_machine_grows_and_shrinks(make_cluster):
    cluster = make_cluster(3, with_keys=True)
    three = cluster.config.read_text()
    one = re.sub(r"  - \{id: [23],.*\n", "", three)
    cluster.config.write_text(one)
    cluster.json("up", "--new")
    cluster.json("put", "kept", "yes")
    for text, voters in ((three, [1, 2, 3]), (one, [1])):
        cluster.config.write_text(text)
        cluster.json("restart")
        assert cluster.json("status")["voters"] == sorted(cluster.daemons()) == voters
        assert cluster.json("get", "kept")["value"] == "yes"


@pytest.mark.long
def test_restart_secures_a_cluster_whose_nodes_got_keys(make_cluster):
    cluster = make_cluster(3, with_keys=True)
    secured = cluster.config.read_text()
    cluster.config.write_text(re.sub(r', key: ".{40}"', "", secured))
    cluster.json("up")
    cluster.json("put", "kept", "yes")
    cluster.config.write_text(secured)
    assert "all nodes must stop for the new `nodes.key`" in cluster.command("up").stderr
    cluster.json("restart")
    assert cluster.json("get", "kept")["value"] == "yes"


@pytest.mark.long
def test_the_file_does_not_change_a_list_of_nodes_that_the_cluster_replicates(make_cluster):
    cluster = make_cluster(3, with_keys=True)
    cluster.json("up", "--new")
    cluster.json("member", "add")  # An invitation stores the list.
    wait_until("the list is stored", (cluster.data_dir / "nodes.yaml").exists)
    cluster.config.write_text(re.sub(r"  - \{id: 3,.*\n", "", cluster.config.read_text()))
    refused = cluster.command("restart")
    assert refused.returncode == USAGE and "`nodes` has no effect" in refused.stderr
    assert cluster.json("status")["voters"] == [1, 2, 3]


def test_commands_reach_the_nodes_of_the_data_folder_that_the_file_named_before(folder):
    folder.start(1)
    folder.file.write_text("nodes: 1\ndata_dir: other\n")
    for words in ("status", "get kept"):
        assert folder.run(words).count("`data_dir` was changed") == 1
    for words in ("up", "restart"):
        assert folder.run(words, code=USAGE).count("`data_dir` was changed") == 1
    assert folder.status()["takes_writes"]
    assert "stopped 1 node" in folder.run("down")
    assert f"it has run in {folder.data}." in folder.run("up", code=USAGE)
    assert "warning" not in folder.run("up --new")


def test_up_starts_what_is_stopped_but_fails_while_a_running_node_lacks_an_edit(folder):
    folder.start(2)
    folder.run("fault kill 2")
    folder.file.write_text(folder.file.read_text() + "# A comment is no edit.\n")
    folder.run("up")
    folder.run("fault kill 2")
    folder.file.write_text(folder.file.read_text() + "history: 30d\n")
    said = folder.run("up", code=USAGE)
    assert "start of node 1, so the new `history` cannot count yet; `paxledger restart`" in said
    assert folder.running() == [1, 2]
    folder.run("restart")
    folder.check([1, 2])


def test_a_mistake_in_the_file_blocks_only_the_commands_that_apply_it(folder):
    folder.start(1)
    folder.file.write_text("nodes: 1\ntiming: {electon_timeout: 800ms}\n")
    for words in ("up", "restart"):
        done = subprocess.run(folder.command(words), capture_output=True, text=True)
        assert done.returncode == 2 and "The nodes still run" in done.stderr
    for words, said in (("get kept", "yes"), ("status", "takes writes"), ("down", "stopped 1")):
        assert re.search(f"(?s){said}.*warning: .*electon_timeout", folder.run(words))
    assert subprocess.run(folder.command("status"), capture_output=True).returncode == 2
    folder.edit(1)


def test_a_wrong_file_that_names_a_user_does_not_get_the_rights_of_a_node(make_cluster):
    cluster = make_cluster(1, with_keys=True)
    cluster.json("up", "--new")
    text = cluster.config.read_text()
    codes = []
    for key in ("secret", "'secret'", "secert", "Secret"):
        cluster.config.write_text(f"{text}{key}: short\n")
        codes.append(cluster.command("put", "k", "v").returncode)
    assert codes == [2, 2, 2, 2]
    assert cluster.json("down")["stopped"] == 1


@pytest.mark.long
def test_commands_reach_a_node_whose_address_was_edited(make_cluster):
    cluster = make_cluster(1)
    cluster.json("up")
    port = cluster.endpoints[0].rpartition(":")[2]
    cluster.config.write_text(cluster.config.read_text().replace(port, str(cluster.take_port())))
    run = cluster.command("put", "k", "v")
    assert run.returncode == 0 and "the new `nodes.client`" in run.stderr


@pytest.mark.long
def test_commands_know_the_nodes_that_are_still_to_leave(folder):
    folder.start(5)
    folder.edit(3)
    assert re.search(r"node 5 +is (follower|leader)", folder.run("trace --node 5 --limit 1"))
    folder.run("fault kill 5")
    assert "node 5: stopped" in folder.status()["summary"]
    folder.run("fault kill all")
    assert not folder.running()
    folder.run("fault start all")
    folder.run("fault heal")
    assert folder.running() == [1, 2, 3, 4, 5]
    folder.run("restart")
    folder.check([1, 2, 3])


@pytest.mark.long
@pytest.mark.parametrize(("before", "fault"), [(3, "isolate 3"), (1, "list")])
def test_up_adds_no_voters_if_that_would_stop_the_writes(folder, before, fault):
    folder.start(before)
    folder.run(f"fault {fault}")
    processes = {file: file.read_text() for file in folder.data.glob("*.pid")}
    folder.edit(5)
    said = folder.run("up --wait 5s", code=USAGE)
    assert re.search("`nodes` is not applied yet, so nodes .*4, 5 cannot vote", said)
    assert processes == {file: file.read_text() for file in processes}
    folder.run("fault heal")
    folder.run("up" if before == 3 else "restart")
    folder.check([1, 2, 3, 4, 5])


@pytest.mark.long
def test_status_tells_a_voter_that_is_cut_off_from_a_node_without_a_vote(folder):
    folder.start(3)
    folder.run("fault isolate 3")
    folder.edit(5)
    folder.run(f"restart --wait {scaled(5):.0f}s")
    assert folder.status()["voters"] == [1, 2, 3, 4, 5]
    assert "non-voting" not in folder.run("status")


@pytest.mark.long
def test_the_etcd_fronts_follow_the_nodes(make_cluster):
    require_front()
    cluster = make_cluster(5)
    fronts = {node: Gateway(cluster.take_port()) for node in range(1, 6)}
    five = cluster.config.read_text()
    for node, front in fronts.items():
        five = five.replace(f"{{id: {node},", f'{{id: {node}, etcd: "{front.address}",')
    three = re.sub(r"  - \{id: [45],.*\n", "", five)
    for text, command, size in ((three, "up", 3), (five, "up", 5), (three, "restart", 3)):
        cluster.config.write_text(text)
        run = cluster.command(command)
        assert run.returncode == 0 and "warning" not in run.stderr, run.stderr
        assert len(list(cluster.data_dir.glob("etcd-*.pid"))) == size
        for node in range(1, size + 1):
            members = fronts[node].call("cluster/member/list")["members"]
            urls = sorted(url for member in members for url in member["clientURLs"])
            assert urls == sorted(fronts[each].url for each in range(1, size + 1))
    cluster.json("down")
