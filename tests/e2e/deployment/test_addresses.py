"""Names, IPv6, translated addresses, and machines that move."""

import contextlib
import re
import shlex
import shutil
import sys

import pytest

from machines import Machines, finish, joins
from waiting import scaled, wait_until

THREE = ("m1", "m2", "m3")


@pytest.fixture
def machines(tmp_path):
    with contextlib.closing(Machines(tmp_path, [*THREE, "m4"])) as made:
        yield made


def found(machines, options=("--listen 10.0.0.1", "", "")):
    commands = joins(machines.run("m1", f"paxledger init {options[0]}"))
    for name, command, option in zip(THREE[1:], commands, options[1:], strict=True):
        machines.run(name, f"{command} {option}")
    machines.run("m1", "paxledger put k v")


def at_once(machines, names, command):
    return [finish(each) for each in [machines.start(name, command) for name in names]]


def wait_listed(tmp_path, names, hosts):
    """Until these machines have a list with these hosts, and no move is left to do."""

    def is_settled(name):
        data = tmp_path / name / "data"
        listed = re.findall(r'peer: "(.+?):\d+"', (data / "nodes.yaml").read_text())
        return listed == hosts and "from:" not in (data / "addresses.yaml").read_text()

    wait_until(f"the list has {hosts}", lambda: all(map(is_settled, names)), 20)


def wait_serving(machines, names):
    def serves(name):
        return machines.run(name, f"paxledger get k --node {name[1]}") == "v\n"

    wait_until(f"{names} serve", lambda: all(map(serves, names)), 20)


def wait_following(machines, node):
    """For a node that does not vote, and so serves no reads."""
    row = rf"node {node} +no +0 +follows"
    wait_until(row, lambda: re.search(row, machines.run("m1", "paxledger member list")), 20)


@pytest.mark.quick
def test_names_follow_machines_that_move_while_they_run(machines):
    machines.set_hosts({f"db{n}": f"10.0.0.{n}" for n in "123"})
    found(machines, ("--listen db1", "--listen DB2", "--advertise db3"))
    machines.run("m1", "paxledger user add alice > ../m4/alice.credentials")
    read = "paxledger get k -f alice.credentials"
    assert machines.run("m4", f"{read} --endpoint 10.0.0.2:7101") == "v\n"
    for n in "1234":
        machines.change_address(f"m{n}", f"fd00::{n}")
    machines.set_hosts({f"db{n}": f"fd00::{n}" for n in "123"})
    wait_serving(machines, THREE)
    assert machines.run("m4", read) == "v\n"


def test_a_cluster_on_ipv6(machines):
    for n in "123":
        machines.change_address(f"m{n}", f"fd00::{n}")
    found(machines, ("--listen fd00::1", "", "--listen [FD00:0::3] --peer-port 7203"))
    wait_serving(machines, THREE)


@pytest.mark.quick
def test_nodes_without_keys_on_ipv6_loopback(machines, tmp_path):
    node = '{id: 1, peer: "[::1]:7201", client: "[::1]:7101", http: "[::1]:7301"}'
    (tmp_path / "m1/cluster.yaml").write_text(f"cluster: c\nnodes: [{node}]\n")
    machines.run("m1", "paxledger up; paxledger put k v --endpoint [::1]:7101")
    page = r"exec 3<>/dev/tcp/::1/7301; printf 'GET /status HTTP/1.0\r\n\r\n' >&3; cat <&3"
    assert " 200 " in machines.run("m1", page)
    console = "paxledger console --listen [::1]:0 --end-with-input"
    assert "http://[::1]:" in machines.run("m1", console)
    assert "edit it" in machines.fail("m1", "paxledger member move 1=127.0.0.2")


def test_all_machines_move_and_one_of_them_late(machines, tmp_path):
    found(machines)
    machines.run("m3", "paxledger down")
    machines.run("m2", "paxledger member renew-key")  # m3 misses a version of the list
    move = "paxledger member move 1=10.0.1.1 2=10.0.1.2 3=10.0.1.3"
    assert "not a majority" in machines.fail("m1", move)
    at_once(machines, THREE[:2], "paxledger down")
    for n in "1234":
        machines.change_address(f"m{n}", f"10.0.1.{n}")
    # LeakSanitizer stops a process that ends, and `up` would take it for paused.
    up = "ASAN_OPTIONS=detect_leaks=0 paxledger up"
    assert "paxledger member move 1=HOST" in machines.fail("m1", up)
    for said in at_once(machines, THREE[:2], move):
        assert "Run the same command on each other machine" in said
    at_once(machines, THREE[:2], "paxledger up")
    assert "the cluster has the change" in machines.run("m3", f"{move}; paxledger up")
    machines.run("m4", *joins(machines.run("m3", "paxledger member add")))
    wait_listed(tmp_path, THREE, [f"10.0.1.{n}" for n in "1234"])
    at_once(machines, THREE, "paxledger down")
    for said in at_once(machines, THREE, "paxledger up"):
        assert "warning" not in said
    wait_serving(machines, THREE)
    wait_following(machines, 4)


def test_a_cluster_that_elects_a_leader_is_not_taken_for_down(machines):
    found(machines)
    machines.run("m3", "paxledger down")
    for name in THREE[:2]:
        machines.run(name, "echo 'timing: {election_timeout: 8s}' >>cluster.yaml")
    # Until the election timeout has passed, both nodes answer and neither serves.
    at_once(machines, THREE[:2], "paxledger down")
    at_once(machines, THREE[:2], f"paxledger up --wait {scaled(1):.0f}s || true")
    move = "paxledger member move 1=10.0.1.1 2=10.0.1.2 3=10.0.1.3"
    assert "not a majority" in machines.fail("m1", move)


def test_an_edit_counts_and_a_typing_error_stays_on_its_machine(machines, tmp_path):
    found(machines)
    machines.run("m3", "paxledger down")
    machines.change_address("m3", "10.0.0.13")
    edit = "sed -i 's/10.0.0.3:/10.0.0.13:/g; s/10.0.0.2:/10.0.0.99:/g' cluster.yaml"
    machines.run("m3", f"{edit}; paxledger up")
    wait_listed(tmp_path, ["m1"], ["10.0.0.1", "10.0.0.2", "10.0.0.13"])
    machines.run("m3", "paxledger member move 2=10.0.0.2")
    wait_listed(tmp_path, THREE, ["10.0.0.1", "10.0.0.2", "10.0.0.13"])

    # It moves back while it is off. Its cluster.yaml is outdated then, and not an edit.
    machines.run("m3", "paxledger down")
    machines.run("m1", "paxledger member move 3=10.0.0.3")
    machines.change_address("m3", "10.0.0.3")
    machines.run("m3", "paxledger member move 3=10.0.0.3; paxledger up")
    wait_listed(tmp_path, THREE, ["10.0.0.1", "10.0.0.2", "10.0.0.3"])
    machines.run("m1", "paxledger down")
    wait_serving(machines, THREE[1:])


@pytest.mark.parametrize(
    "files", ["cluster.yaml", "data/nodes.yaml", "cluster.yaml data/nodes.yaml"]
)
def test_a_join_does_not_bring_an_edited_address_back(machines, tmp_path, files):
    machines.run("m1", "paxledger init --listen 10.0.0.1; paxledger down")
    machines.change_address("m1", "10.0.0.11")
    machines.run("m1", f"sed -i 's/10.0.0.1:/10.0.0.11:/g' {files}; paxledger up")
    machines.run("m2", *joins(machines.run("m1", "paxledger member add")))
    wait_listed(tmp_path, ["m1"], ["10.0.0.11", "10.0.0.2"])
    machines.run("m1", "paxledger restart; paxledger put k v")
    wait_following(machines, 2)


def test_an_edit_leaves_cluster_yaml_in_charge_until_members_change(machines, tmp_path):
    key = machines.run("m1", "paxledger keygen data/node-1.key").strip()
    node = f'id: 1, peer: 10.0.0.1:7201, client: 10.0.0.1:7101, http: 127.0.0.1:7301, key: "{key}"'
    (tmp_path / "m1/cluster.yaml").write_text(f"cluster: c\nnodes: [{{{node}}}]\n")
    machines.run("m1", "paxledger up --new; paxledger down")
    machines.run("m1", "sed -i s/7101/7102/ cluster.yaml; paxledger up; paxledger put k v")
    book = tmp_path / "m1/data/addresses.yaml"
    wait_until("the edit is done", lambda: not re.search("from:|7101", book.read_text()))
    assert not (tmp_path / "m1/data/nodes.yaml").exists()

    machines.run("m1", "paxledger down; paxledger member move 1=10.0.0.1 --client-port 7103")
    machines.run("m1", "paxledger up")
    wait_listed(tmp_path, ["m1"], ["10.0.0.1"])
    machines.run("m1", "paxledger member move 1=10.0.0.1 --client-port 7104")  # while it runs
    assert machines.run("m1", "paxledger get k -f cluster.yaml --endpoint 10.0.0.1:7104") == "v\n"


FORWARD_PORTS = """
import asyncio, contextlib, functools

async def copy(reader, writer):
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(65536):
            writer.write(data)

async def forward(host, port, reader, writer):
    with contextlib.suppress(OSError), contextlib.closing(writer):
        inner_reader, inner_writer = await asyncio.open_connection(host, port)
        await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer))

async def main():
    for n in "12":
        for port in (7101, 7201):
            inner = functools.partial(forward, f"10.0.0.{n}", port)
            await asyncio.start_server(inner, f"10.0.0.10{n}", port)
    print(flush=True)
    await asyncio.Future()

asyncio.run(main())
"""


def test_nodes_behind_address_translation(machines):
    """m4 has the public addresses. No machine can reach its own."""
    for n in "12":
        machines.add_address("m4", f"10.0.0.10{n}")
        machines.drop_packets(f"m{n}", [f"10.0.0.10{n}"])
    router = machines.start("m4", shlex.join([sys.executable, "-c", FORWARD_PORTS]))
    assert router.stdout.readline() == "\n"
    assert "use --advertise" in machines.fail("m1", "paxledger init --listen 10.0.0.101")
    command, _ = joins(machines.run("m1", "paxledger init --advertise 10.0.0.101"))
    assert " 10.0.0.101:7101 " in command
    machines.run("m1", "paxledger put k v")
    machines.run("m2", f"{command} --advertise 10.0.0.102 --listen 10.0.0.2")
    wait_following(machines, 2)


@pytest.mark.parametrize("option", ["", "--no-start"])
def test_a_join_that_nobody_reaches_fails_and_can_be_repeated(machines, tmp_path, option):
    command, _ = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
    machines.run("m2", "ip address add 172.17.0.2/32 dev lo")
    refused = machines.fail("m2", f"{command} {option} --listen 172.17.0.2 --wait 1s")
    assert "the cluster does not reach this machine at 172.17.0.2:7201" in refused
    assert "node 2" not in machines.run("m1", "paxledger member list")
    assert not [each for each in (tmp_path / "m2").rglob("*") if each.is_file()]
    assert "joined as node 2" in machines.run("m2", f"{command} {option}")


def test_an_interrupted_join_keeps_its_id_and_a_node_joins_no_more(machines, tmp_path):
    second, third = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
    waiting = machines.start("m2", f"exec {second} --advertise 10.0.0.99")
    wait_listed(tmp_path, ["m1"], ["10.0.0.1", "10.0.0.99"])
    waiting.kill()
    assert "joined as node 2" in machines.run("m2", second)
    wait_listed(tmp_path, ["m1"], ["10.0.0.1", "10.0.0.2"])

    machines.run("m2", "paxledger down; rm cluster.yaml")
    for command in (third, "paxledger init --listen 10.0.0.2"):
        assert "holds a node already" in machines.fail("m2", command)
    machines.run("m2", "rm -r data/node-2")
    assert "node-2.key exists" in machines.fail("m2", third)
    assert "joined as node 3" in machines.run("m3", f"{third} --no-start")


def test_addresses_that_are_none_are_refused(machines):
    command, _ = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
    for name, wrong, reason in (
        ("m2", "paxledger init", "--listen is required"),
        ("m2", "paxledger init --listen 10.0.0.02:7101", "--client-port"),
        ("m2", "paxledger init --advertise 10.0.0.010", "octal"),
        ("m2", "paxledger init --advertise localhost", "cannot reach"),
        ("m2", "paxledger init --listen nowhere", "cannot resolve nowhere"),
        ("m2", command.replace("10.0.0.1:", "nowhere:", 1), "cannot resolve nowhere"),
        ("m2", command.replace("10.0.0.1:", "10.0.1:", 1), "four numbers"),
        ("m2", "paxledger get k --endpoint 10.0.0.010:7101", "octal"),
        ("m1", "paxledger member move 10.0.0.5", "NODE=HOST"),
        ("m1", "paxledger member move 7=10.0.0.5", "no such node"),
        ("m1", "paxledger member move 1=0.0.0.0", "cannot reach"),
        ("m1", "paxledger member move 1=10.0.0.1 --peer-port 7101", "a second time"),
    ):
        assert reason in machines.fail(name, wrong), wrong


@pytest.mark.skipif(not shutil.which("strace"), reason="needs strace")
def test_files_and_their_folders_are_synced_before_success(machines, tmp_path):
    def check(name, command, *files):
        """Each file is synced, under this or an earlier name, and then its folder."""
        calls = "fsync,fdatasync,rename,renameat,renameat2"
        # LeakSanitizer does not work under strace.
        strace = f"strace -E ASAN_OPTIONS=detect_leaks=0 -qqy -o ../trace -e trace={calls}"
        said = machines.run(name, f"{strace} {command}")
        synced, unnamed = set(), set()
        for line in (tmp_path / "trace").read_text().splitlines():
            if found := re.match(r"f(?:data)?sync\(\d+<(.+)>\) += 0", line):
                path = tmp_path / found[1]
                unnamed = {each for each in unnamed if each.parent != path}
                if path not in synced:
                    unnamed.add(path)
                synced.add(path)
            elif line.startswith("rename"):
                old, new = (tmp_path / name / each for each in re.findall('"(.+?)"', line))
                (synced.add if old in synced else synced.discard)(new)
                unnamed.add(new)
        assert {tmp_path / name / file for file in files} <= synced - unnamed
        return said

    files = ("cluster.yaml", "data/addresses.yaml")
    init = "paxledger init --listen 10.0.0.1 --no-start"
    check("m1", init, *files, "data/node-1.key")
    (command,) = joins(machines.run("m1", "paxledger up; paxledger member add"))
    check("m2", f"{command} --no-start", *files, "data/node-2.key")
    check("m2", "paxledger member renew-key", "data/node-2.key", "data/nodes.yaml")
    check("m2", "paxledger member move 2=10.0.0.12", "data/addresses.yaml", "data/nodes.yaml")
    check("m3", "paxledger keygen new/key", "new/key")
    check("m1", "paxledger user add alice > alice", "alice")
