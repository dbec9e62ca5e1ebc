"""From etcd to Paxledger and back, with the commands of docs/guide/etcd.md."""

import contextlib
import json
import os
import re
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import BIN_DIR, ROOT
from etcd_front import EtcdError
from etcd_stores import EtcdStore
from kube_apiserver import ApiServer
from outside import background, installed, run
from test_kubernetes import MAPS, Kubectl, config_map, version_of
from test_random_calls import Calls, answer_of
from waiting import wait_until

GUIDE = (ROOT / "docs/guide/etcd.md").read_text()
ALL = {"key": b"\0", "range_end": b"\0"}


class Move:
    def __init__(self, store, programs, cluster):
        self.store, self.programs, self.cluster = store, programs, cluster
        [self.etcd] = store.servers
        self.data = self.etcd.log_file.with_suffix("")

    def follow(self, heading, server, restore_options="", **variables):
        """Runs the commands of a section of the guide."""
        section = GUIDE.split(f"## {heading}\n")[1].split("\n##")[0]
        commands = "".join(re.findall(r"```text\n(.*?)```", section, re.S))
        commands = commands.replace("paxledger restore", f"paxledger restore {restore_options}")
        variables |= {"PATH": f"{self.programs}:{BIN_DIR}:{os.environ['PATH']}"}
        variables |= {"ETCD": server.url, "FRONT": server.url, "DATA": str(self.data)}
        variables |= {"NAME": self.etcd.name, "PEER": self.store.peers[self.etcd.name]}
        variables["MEMBERS"] = "{NAME}={PEER}".format(**variables)
        run("bash", "-euc", commands, env=variables, cwd=self.cluster.root)

    def move_in(self, **variables):
        self.follow("Move in with a snapshot", self.etcd, **variables)
        self.etcd.stop()

    def move_out(self, front, **variables):
        shutil.rmtree(self.data)
        self.follow("Move out", front, **variables)
        front.stop()
        self.etcd.start()


@pytest.fixture
def move(make_cluster, tmp_path, request):
    programs = installed(getattr(request, "param", "bin"))
    with EtcdStore(programs / "etcd", tmp_path, 1) as store:
        yield Move(store, programs, make_cluster(3))


def content_of(server):
    leases = [each["ID"] for each in server.call("lease/leases").get("leases", [])]
    times = {each: server.call("lease/timetolive", ID=each)["grantedTTL"] for each in leases}
    return answer_of(server, "kv/range", ALL), times, answer_of(server, "auth/status", {})


def use(server, seed):
    calls = Calls(seed)
    for number in range(600):
        method, request = calls.next()
        with contextlib.suppress(EtcdError):
            if method != "kv/txn":  # some of those end etcd
                calls.revision = server.call(method, **request)["header"]["revision"]
        puts = [
            {"key": b"%d" % ((number - i) % 400 * (i + 1) + 1000 * i), "value": bytes(number * 20)}
            for i in range(2)
        ]
        server.call("kv/txn", success=[{"request_put": each} for each in puts])
    server.call("kv/deleterange", key=b"7")


@pytest.mark.parametrize("move", ["3.5/bin", "3.6/bin", "bin"], indirect=True)
def test_keys_leases_and_users_move_in_and_out(move, make_front):
    move.etcd.add_user("alice", b"a/")
    root = move.etcd.enable_auth()
    use(root, 1)
    before = content_of(root)
    move.move_in(restore_options="--insecure", ETCDCTL_USER="root:secret")
    front = make_front(move.cluster)
    root = front.log_in("root")
    assert content_of(root) == before

    root.add_user("bob", b"b/")
    use(root, 2)
    before = content_of(root)
    move.move_out(front, ETCDCTL_USER="root:secret")
    assert content_of(move.etcd.log_in("root")) == before
    move.etcd.log_in("alice").call("kv/put", key=b"a/1")
    move.etcd.log_in("bob").call("kv/put", key=b"b/1")

    # Once etcd has used the file, it is no longer that of a front.
    use(move.etcd.log_in("root"), 3)
    before = content_of(move.etcd.log_in("root"))
    move.etcd.stop()
    move.cluster.json("down")
    shutil.rmtree(move.cluster.data_dir)
    move.cluster.json("restore", move.data / "member/snap/db", "--insecure", "--keep-revision")
    front.start()
    assert content_of(front.log_in("root")) == before


def test_an_empty_store_moves_too(move, make_front):
    move.move_in()
    move.move_out(make_front(move.cluster))
    assert move.etcd.call("kv/put", key=b"k")["header"]["revision"] == 2


@pytest.mark.timeout(900)
def test_kubernetes_moves_in_and_out_under_a_running_informer(move, make_front, tmp_path):
    def create(numbers):
        with contextlib.closing(api.connect()) as connection:
            for number in numbers:
                document = config_map(f"m{number}", "x" * 500)
                assert api.request(connection, "POST", MAPS, document)[0] == 201

    def informed():
        print(file=informer.process.stdin, flush=True)
        return json.loads(informer.line())

    def change_and_stop(number):
        kubectl.write("replace", {**kubectl.raw(f"{MAPS}/m0"), "data": {"v": str(number)}})
        kubectl("delete", "configmap", f"m{number}")
        create([5000 + number])
        objects = kubectl.raw(MAPS)["items"]
        versions = {each["metadata"]["name"]: version_of(each) for each in objects}
        assert len(versions) == 5000
        wait_until("the informer has all changes", lambda: informed() == versions, 120, 0.5)
        api.stop()
        return objects

    with (
        ApiServer(tmp_path / "api", move.etcd.url) as api,
        background(installed("bin/informer"), api.kubeconfig) as informer,
    ):
        kubectl = Kubectl(api)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(create, [range(first, 5000, 8) for first in range(8)]))
        objects, stored = change_and_stop(1), content_of(move.etcd)
        move.move_in()
        front = make_front(move.cluster)
        assert content_of(front) == stored
        api.start(front.url)
        assert kubectl.raw(MAPS)["items"] == objects

        objects, stored = change_and_stop(2), content_of(front)
        history = move.cluster.json("history", "/registry/configmaps/default/m0", "--diff")
        assert len(history["changes"]) == 2
        move.move_out(front)
        assert content_of(move.etcd) == stored
        api.start(move.etcd.url)
        assert kubectl.raw(MAPS)["items"] == objects
        change_and_stop(3)
