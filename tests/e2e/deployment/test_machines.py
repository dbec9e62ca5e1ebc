"""Clusters on several machines: joining, replacing, and pulled cables."""

from __future__ import annotations

import contextlib
import re
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from cluster import ROOT
from machines import Machines, finish, joins
from waiting import wait_until


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    made = Machines(tmp_path, ["m1", "m2", "m3", "laptop"])
    yield made
    made.close()


class Guide:
    """Does what a page says, word for word."""

    def __init__(self, machines: Machines, text: str) -> None:
        self._machines = machines
        self._blocks = iter(re.findall(r"^```\n((?:m\d|laptop)\$ .*?)^```$", text, re.M | re.S))
        self.tokens: list[str] = []  # the commands that let machines join

    def follow(self) -> list[str]:
        """Runs the lines of the next block at the same time, each on its machine."""
        started = []
        for line in next(self._blocks).splitlines():
            name, command = line.split("$ ", 1)
            if command.startswith("paxledger join"):
                command = self.tokens.pop(0)
            started.append(self._machines.start(name, command))
        outputs = [finish(each) for each in started]
        for output in outputs:
            self.tokens += joins(output)
        return outputs


GUIDE = (ROOT / "docs/guide/machines.md").read_text(encoding="utf-8")
TOUR, WITH_FILES = GUIDE.split("## Prepare machines with files")


def test_the_guide_to_several_machines(machines: Machines, tmp_path: Path) -> None:
    """A machine burns, and a cable is pulled."""
    guide = Guide(machines, TOUR)
    guide.follow()
    used = guide.tokens[0]
    (second,) = guide.follow()
    assert "It votes once another machine has joined" in second
    refused = machines.fail("m3", used)
    assert "the token was used" in refused
    (third,) = guide.follow()
    assert "the voters are 1, 2, 3" in third

    guide.follow()
    shutil.copy(tmp_path / "m1/alice.credentials", tmp_path / "laptop")
    guide.follow()

    stolen = tmp_path / "stolen"
    machines.run("m3", "paxledger down")
    shutil.copytree(tmp_path / "m3", stolen)
    machines.run("m3", "rm -r *")
    guide.follow()
    refused = machines.fail("m3", f"cd {stolen}; paxledger get greeting")
    assert "this key is not known" in refused
    guide.follow()

    def votes() -> bool:
        return machines.run("m1", "paxledger member list").count(" yes ") == 3

    wait_until("the new machine votes", votes)
    machines.change_address("m3", "10.0.0.13")
    guide.follow()
    machines.run("m3", "paxledger get greeting --endpoint 10.0.0.13:7101 -f cluster.yaml")
    for number in "123":
        machines.run(f"m{number}", "paxledger down")
        machines.change_address(f"m{number}", f"10.0.1.{number}")
    guide.follow()

    def knows_all_moves() -> bool:
        return (tmp_path / "m2/data/nodes.yaml").read_text().count("10.0.1.") == 6

    wait_until("the list has the moves", knows_all_moves)
    machines.change_address("laptop", "10.0.1.4")
    machines.run("laptop", "paxledger user update alice.credentials -f ../m2/data/nodes.yaml")
    machines.pull_cable("m1")
    read = "paxledger get greeting --timeout 20s --credentials alice.credentials"
    assert machines.run("laptop", read) == "hello\n"


def test_join_reads_its_token_from_a_pipe_and_copies_the_shared_settings(
    machines: Machines, tmp_path: Path
) -> None:
    shared = {
        "history": "30d",
        "archive_dir": "./archive",
        "scrub": "1d",
        "prefer_leader": [1],
        "timing": {"election_timeout": "2s"},
        "limits": {"block_file": "1MiB"},
    }
    machines.run("m1", "paxledger init --listen 10.0.0.1 --no-start")
    first = tmp_path / "m1/cluster.yaml"
    own = {"fault_injection": True}
    first.write_text(yaml.safe_dump(yaml.safe_load(first.read_text()) | shared | own))
    (command,) = joins(machines.run("m1", "paxledger up && paxledger member add"))
    start, token = command.rsplit(" ", 1)

    assert "invalid token" in machines.fail("m2", f"{start} - </dev/null")
    machines.run("m2", f"echo {token} | {start} -")

    written = yaml.safe_load((tmp_path / "m2/cluster.yaml").read_text())
    assert {key: written[key] for key in shared} == shared
    assert "fault_injection" not in written


def test_machines_join_at_once_and_the_first_one_is_replaced(machines: Machines) -> None:
    commands = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
    started = [
        machines.start(name, command) for name, command in zip(("m2", "m3"), commands, strict=True)
    ]
    for each in started:
        finish(each)
    members = machines.run("m3", "paxledger member list")
    assert members.count(" yes ") == 3, members

    machines.run("m1", "paxledger put k v; paxledger down; rm -r data/node-1")
    machines.run("m1", "paxledger up")  # it fetches the history
    machines.run("m1", "paxledger down; rm -r data")
    refused = machines.fail("m1", "paxledger up")
    assert "no node of" in refused, refused
    (command,) = joins(machines.run("m2", "paxledger member replace 1"))
    assert "10.0.0.1" not in command
    machines.run("m1", f"rm -r *; {command}")

    # The list has not changed since the last machine joined.
    same_list = "cmp data/nodes.yaml ../m2/data/nodes.yaml"
    wait_until("it has the list", lambda: machines.run("m1", f"{same_list} >&2; echo $?") == "0\n")

    # A power loss may empty the file.
    for name in ("m1", "m2", "m3"):
        machines.run(name, ": > data/nodes.yaml; paxledger restart")
    assert machines.run("m1", "paxledger get k") == "v\n"
    for node, reason in ((1, "run this command on another one"), (7, "there is no node 7")):
        refused = machines.fail("m1", f"paxledger member replace {node}")
        assert reason in refused


def test_services_start_the_nodes(machines: Machines) -> None:
    """As docs/guide/machines.md says, without systemd."""
    service = "exec setpriv --pdeathsig KILL paxledgerd --config cluster.yaml"
    machines.run("m1", "paxledger init --listen 10.0.0.1 --no-start")
    services = [machines.start("m1", service)]
    for name in ("m2", "m3"):
        (command,) = joins(machines.run("m1", "paxledger member add --timeout 20s"))
        machines.run(name, f"{command} --no-start")
        services.append(machines.start(name, service))
    voters = machines.run("m1", "paxledger member add 2 3 --timeout 20s")
    assert "the voters are now 1, 2, 3" in voters
    for each in services:
        each.terminate()
        each.communicate()


def test_machines_that_were_prepared_with_files(machines: Machines, tmp_path: Path) -> None:
    guide = Guide(machines, WITH_FILES)
    configuration = WITH_FILES.split("```yaml\n")[1].split("```")[0]
    keys = re.findall(r'key: "(.+)"', configuration)
    for old, output in zip(keys, guide.follow(), strict=True):
        configuration = configuration.replace(old, output.strip())
    for name in ("m1", "m2", "m3"):
        (tmp_path / name / "cluster.yaml").write_text(configuration, encoding="utf-8")
    refused = machines.fail("m1", "paxledger up")
    assert "use `paxledger up --new` on each machine" in refused
    guide.follow()
    old_key = (tmp_path / "m3/data/node-3.key").read_text()
    machines.run("m3", "paxledger member renew-key; paxledger put k v")
    assert (tmp_path / "m3/data/node-3.key").read_text() != old_key
    # As if it had been interrupted.
    machines.run(
        "m3",
        f"mv data/node-3.key data/node-3.key.new; (umask 077; cat > data/node-3.key)"
        f" <<< '{old_key.strip()}'; paxledger member renew-key; paxledger put k v",
    )
    machines.run("m1", "paxledger member remove 3")
    assert "node 3" not in machines.run("m1", "paxledger status")
    wait_until("m2 hears of it", lambda: "node 3" not in machines.run("m2", "paxledger status"))
    assert machines.run("m2", "paxledger member list").count(" yes ") == 2

    machines.run("m1", "paxledger put k v")
    machines.run("m2", "paxledger down")
    machines.run("m1", "paxledger recover --yes")
    assert machines.run("m1", "paxledger get k; paxledger member list").count("node") == 1


@contextlib.contextmanager
def writing(machines: Machines, laptop: Path) -> Iterator[Callable[[], None]]:
    """Writes from the laptop. No write may fail or be lost. Yields a wait for further writes."""
    client = "--credentials alice.credentials --timeout 60s"
    (laptop / "go").touch()
    loop = "for ((i = 0; ; ++i)); do [ -e go ] || exit 0; paxledger put {0}$i $i {1} >> {0}; done"
    writers = {name: machines.start("laptop", loop.format(name, client)) for name in "ab"}

    def written(name: str) -> int:
        return len((laptop / name).read_text().splitlines())

    def wait_progress() -> None:
        goal = wait_until("the writes begin", lambda: written("a")) + 10
        wait_until("the writes continue", lambda: written("a") > goal, 60)

    try:
        wait_progress()
        yield wait_progress
    finally:
        (laptop / "go").unlink()
        for writer in writers.values():
            finish(writer)
    for name in writers:
        found = machines.run("laptop", f"paxledger scan {name} {client}")
        expected = {(f"{name}{number}", str(number)) for number in range(written(name))}
        assert {tuple(line.split()[:2]) for line in found.splitlines()[1:]} == expected


def test_five_machines_are_changed_under_load(tmp_path: Path) -> None:
    names = ["m1", "m2", "m3", "m4", "m5", "new", "laptop"]
    with contextlib.closing(Machines(tmp_path, names)) as machines:
        machines.run("m1", "paxledger init --listen 10.0.0.1")
        for name, voters in (("m2", 1), ("m3", 3), ("m4", 3), ("m5", 5)):
            machines.run(name, *joins(machines.run("m1", "paxledger member add")))
            assert machines.run("m1", "paxledger member list").count(" yes ") == voters
        machines.run("m1", "paxledger user add alice --role write > ../laptop/alice.credentials")

        with writing(machines, tmp_path / "laptop") as wait_progress:
            # The leader receives the packets of the other nodes, but its own are lost.
            (leader,) = re.findall(
                r"node (\d) .* leads", machines.run("m1", "paxledger member list")
            )
            others = [f"10.0.0.{node}" for node in "12345" if node != leader]
            machines.drop_packets(f"m{leader}", others)
            wait_progress()
            machines.drop_packets(f"m{leader}", [])

            machines.run("m4", "paxledger fault kill 4")
            command = joins(machines.run("m1", "paxledger member replace 4 --timeout 30s"))
            assert "the voters are 1, 2, 3, 4, 5" in machines.run("new", *command)
            wait_progress()

            # The old machine comes back.
            assert "node 4 is not ready" in machines.fail("m4", "paxledger up --wait 2s")
            machines.run("m2", "paxledger member renew-key --timeout 30s")
            wait_progress()

            # The three that remain need the new machine and the new key.
            machines.run("m1", "paxledger down")
            machines.run("m3", "paxledger down")
            wait_progress()


def test_mistakes_while_joining_are_refused(machines: Machines) -> None:
    assert "not an address of this" in machines.fail("m1", "paxledger init --listen 10.0.0.9")
    assert "cannot reach 127.0.0.1" in machines.fail("m1", "paxledger init --listen 127.0.0.1")
    second, third = joins(machines.run("m1", "paxledger init --listen 10.0.0.1"))
    foreign, _ = joins(machines.run("laptop", "paxledger init --listen 10.0.0.4"))
    assert "invalid token" in machines.fail("m2", second[:-2] + "'")
    assert "10.0.0.9" in machines.fail("m2", second.replace("10.0.0.1", "10.0.0.9", 1))
    assert "is for this cluster" in machines.fail("m2", foreign.replace("10.0.0.4", "10.0.0.1", 1))
    assert "belongs to a cluster already" in machines.fail("laptop", second)
    machines.run("laptop", "paxledger down; rm -r *")
    machines.run("m2", second)
    machines.run("m2", second)  # as after an interruption
    assert "belongs to a cluster already" in machines.fail("m2", third)
    on_terminal = machines.run("m3", f'script -qec "{third}" /dev/null')
    assert "asking 10.0.0.1:7101 (0 s)" in on_terminal and "joined as node 3" in on_terminal

    machines.run("m3", "paxledger down; rm -r *")
    machines.run("m1", "paxledger put k v --timeout 20s")
    wait_until(
        "node 3 is missed", lambda: "cannot be" in machines.run("m1", "paxledger member list")
    )
    assert "not a majority" in machines.fail("m1", "paxledger member replace 2")

    # Two machines want to be node 3.
    one, other = (machines.run("m1", "paxledger member replace 3") for _ in range(2))
    started = [machines.start("m3", *joins(one)), machines.start("laptop", *joins(other))]
    outputs = [each.communicate()[0] for each in started]
    assert sum("joined as node 3; the voters are 1, 2, 3" in each for each in outputs) == 1, outputs
    assert sum("another machine has joined as node 3" in each for each in outputs) == 1, outputs


@pytest.mark.quick
def test_metrics_need_a_token_on_other_machines(machines: Machines) -> None:
    """As docs/guide/machines.md says."""
    token = "0123456789abcdef"
    machines.run("m1", "paxledger init --listen 10.0.0.1 --no-start")
    service = "exec setpriv --pdeathsig KILL paxledgerd --config cluster.yaml --bind 10.0.0.1"
    assert "http.token" in machines.fail("m1", service)
    machines.run("m1", f"umask 077; echo {token} > data/http.token")

    def scrape(bearer: str) -> str:
        request = rf"GET /metrics HTTP/1.0\r\nAuthorization: Bearer {bearer}\r\n\r\n"
        return machines.run(
            "m2", f"exec 3<>/dev/tcp/10.0.0.1/7301; printf '{request}' >&3; cat <&3"
        )

    with machines.start("m1", service) as node:
        try:
            wait_until("the metrics are served", lambda: "paxledger_" in scrape(token))
            assert " 401 " in scrape("wrong").splitlines()[0]
        finally:
            node.terminate()
