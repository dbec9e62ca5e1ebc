"""Command lines and configurations that were written for the release 6ae62e5 still work."""

import contextlib
import json
import re
import subprocess

import pytest

from chain_files import forge
from cluster import ROOT
from folder import Folder
from typed_input import shell
from waiting import scaled

RELEASE = "6ae62e5"
# Every page of that release with commands in a code block, and how many it has.
PAGES = {
    "README.md": 13,
    "bench/README.md": 4,
    "docs/guide/command-line.md": 37,
    "docs/internals/simulation.md": 5,
    "docs/reference/chain-format.md": 2,
}
BOUNDS = {
    r"paxledger (put|get|cas|del|scan|kv|chain show) .*": rf"\g<0> --deadline {scaled(30):.0f}s",
    r"paxledger (status|kv|queue).*": rf"\g<0> --timeout {scaled(10):.0f}s",
    r" --duration 10s": "",
    r"paxledger bench.*": rf"\g<0> --duration 100ms --warm-up 0ms --deadline {scaled(30):.0f}s",
    r"paxledger explore.*": r"\g<0> --commands 1 --candidacies 1 --crashes 0",
    r"--seeds 1\.\.100\b": "--seeds 1..2",
    r"--minutes 1\b": "--minutes 0.05",
}
OLD_NAMES = r"--deadline|--rejoin|tampering|paxledger (?:del|cas|kv|chain|fault link|fault node)\b"
USAGE, COMPARE_FAILED, TIMEOUT, CORRUPT, OTHER = 2, 3, 5, 7, 8


def git(*arguments):
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, f"{done.stderr}If {RELEASE} is missing: git fetch --unshallow"
    return done.stdout


def commands_of(page):
    blocks = re.findall(r"^```.*?\n(.*?)^```", git("show", f"{RELEASE}:{page}"), re.M | re.S)
    commands = []
    for line in re.findall(r"^(?:build/bin/)?(paxledger .*?)(?: +#.*)?$", "".join(blocks), re.M):
        choice = re.search(r"\w+(\|\w+)+", line)  # put|get stands for two commands
        commands += [line.replace(choice[0], x) for x in choice[0].split("|")] if choice else [line]
    return commands


def warnings_of(done):
    return re.findall(r"^warning: `(.*)` is deprecated; use `(.*)`$", done.stderr, re.M)


@pytest.fixture
def folder(tmp_path):
    with contextlib.closing(Folder(tmp_path)) as made:
        yield made


@pytest.mark.quick
def test_no_page_with_commands_is_left_out():
    found = git("grep", "-lE", "^(build/bin/)?paxledger ", RELEASE, "--", "*.md").split()
    pages = [each.partition(":")[2] for each in found]
    assert {page: len(commands_of(page)) for page in pages if commands_of(page)} == PAGES


@pytest.mark.parametrize("page", PAGES)
def test_the_commands_of_the_release_run(page, folder):
    configuration = folder.path / "cluster.yaml"
    written = git("show", f"{RELEASE}:cluster.yaml")
    configuration.write_text(written)
    folder.use_free_ports()
    address = re.compile(r"127\.0\.0\.1:\d+")
    ports = dict(zip(*map(address.findall, (written, configuration.read_text())), strict=True))
    (folder.path / "photo.jpg").write_bytes(bytes(range(256)))
    (folder.path / "DIR").symlink_to("data")
    all_run = False
    for command in commands_of(page):
        # What the pages say in prose, or take for granted.
        if "--data-dir" in command:
            shell(folder.path, "paxledger down")
        elif not all_run and not re.match(r"paxledger (up|sim|explore|put bob|get bob)", command):
            shell(folder.path, "paxledger up")
        all_run = not re.search(r"--data-dir|down|fault node 3$| sim | explore ", command)
        line = address.sub(lambda found: ports[found[0]], command)
        for pattern, bounded in BOUNDS.items():
            line = re.sub(pattern, bounded, line)
        done = shell(folder.path, line)
        assert len(warnings_of(done)) == len(re.findall(OLD_NAMES, line)), (line, done.stderr)
    if page == "docs/guide/command-line.md":
        assert (folder.path / "copy.jpg").read_bytes() == bytes(range(256))


@pytest.mark.quick
def test_old_commands_for_keys_do_what_they_did(make_cluster):
    cluster = make_cluster().start()
    assert cluster.json("cas", "a", 0, "1")["revision"] == 1
    assert cluster.json("cas", "a", 0, "2", code=COMPARE_FAILED)["error"]
    shell(cluster.root, "echo -n 3 | paxledger cas -o json a --deadline=30s 1 -")
    # Old names are plain words anywhere else.
    shell(cluster.root, "paxledger -f cluster.yaml cas -- --deadline 0 -del")
    assert not warnings_of(shell(cluster.root, "paxledger put del cas && paxledger put b chain"))
    for wrong in ("a 2", "a x 4", "a '' 4", "a 2 4 5", "a 2 4 --deadline soon"):
        shell(cluster.root, f"paxledger cas {wrong}", USAGE)
    for words in ("get a --deadline", "up --rejoin"):
        assert words.split()[-1] in shell(cluster.root, f"paxledger {words}", USAGE).stderr
    assert warnings_of(cluster.command("del", "del")) == [("del", "delete")]
    cluster.wait_same_heads()
    cluster.node(3).stop()
    first, second, stopped = cluster.json("kv", "--timeout", "3s", code=OTHER)["nodes"]
    assert first["items"] == [
        {"key": "--deadline", "value": "-del", "revision": 3},
        {"key": "a", "value": "3", "revision": 2},
        {"key": "b", "value": "chain", "revision": 5},
    ]
    assert second["items"] == first["items"] and first["height"] > 0 and first["node"] == 1
    assert stopped.keys() == {"endpoint", "node", "error"}
    (only,) = cluster.json("kv", "b", "--node", 2, "--timeout", "30s")["nodes"]
    assert [item["key"] for item in only["items"]] == ["b"]
    table = cluster.command("kv", "--timeout", "3s").stdout
    assert re.search(r"^a +3 \(r2\) +3 \(r2\) +\?$", table, re.M), table
    assert cluster.json("get", "a", "--deadline", "30s")["value"] == "3"
    assert cluster.command("get", "a", "--deadline", "1us").returncode in (TIMEOUT, OTHER)


def test_old_faults_replace_those_of_a_link_and_results_have_the_old_fields(make_cluster):
    cluster = make_cluster()

    def links():
        found = cluster.json("fault", "list")["links"]
        return {(x["from"], x["to"]): (x["block"], x["drop"], x["delay_ms"]) for x in found}

    assert "no node is running" in cluster.command("fault", "link", 1, 2).stderr
    assert "running" in cluster.json("up", "--rejoin", "2,3")["done"]
    status = cluster.json("status", "--timeout", "30s")["nodes"][0]
    assert status["decided"] == status["chosen"] and status["abstaining"] is False
    assert "blocks_decided" in status["counters"] and "abstaining" in status["peers"][0]
    load = ("--duration", "10ms", "--warm-up", "0ms", "--deadline", "30s")
    assert cluster.json("bench", "--value-size", "1.5KiB", *load)["value_bytes"] == 1536
    assert cluster.json("fault", "link", 1, 2)["done"] == "link 1 ↔ 2: blocked"
    cluster.json("fault", "link", 1, 2, "--one-way", "--drop", 0.1, "--delay", "5ms")
    assert links() == {(1, 2): (False, 0.1, 5), (2, 1): (True, 0, 0)}
    for wrong in ((1, 1), (1, 4), (1, 2, "--drop", 2)):
        assert cluster.command("fault", "link", *wrong).returncode == USAGE
    cluster.json("fault", "link", 1, 2, "--delay", "0ms")
    assert not links()
    assert cluster.json("fault", "node", "--pause", 3)["done"] == "node 3 is paused"
    assert cluster.json("fault", "node", 3)["done"] == "node 3 is stopped"
    assert cluster.json("fault", "heal")["done"]
    assert cluster.json("down")["done"] == "stopped 3 nodes"


def test_chain_verify_tells_the_histories_and_the_damaged_line(make_cluster):
    cluster = make_cluster().start()
    cluster.json("put", "alice", "555-0100")
    export = cluster.root / "history.jsonl"
    cluster.json("chain", "export", export)
    cluster.wait_same_heads()
    (history,) = cluster.json("chain", "verify")["histories"]
    assert sorted(history["chains"]) == ["node 1", "node 2", "node 3"] and history["parts_at"] == 0
    cluster.stop()
    height = forge(cluster.node(1).directory, lambda each: each.replace(b"555-0100", b"555-0666"))
    found = cluster.json("chain", "verify", "--data-dir", cluster.data_dir, code=CORRUPT)
    told = [
        (sorted(x[-1] for x in each["chains"]), each["parts_at"]) for each in found["histories"]
    ]
    assert told == [(["2", "3"], height), (["1"], height)]
    assert found["histories"][1]["head"] == found["chains"][0]["head"]

    text = export.read_text()
    export.write_text(text.replace("555-0100", "555-0666"))
    found = cluster.json("chain", "verify", "--history", export, code=CORRUPT)
    (problem,) = found["chains"][0]["problems"]
    offset = text.rindex("\n", 0, text.index("555-0100")) + 1
    assert (problem["file"], problem["line"], problem["offset"]) == (
        str(export),
        height + 1,
        offset,
    )


def test_the_simulator_takes_the_old_fault_and_has_the_old_field(folder):
    short = ("--minutes", 0.02, "-o", "json")
    old = folder.run("sim", "--faults=links,tampering", *short, "--deadline", "1s")
    assert [name for name, _ in warnings_of(old)] == ["--faults tampering", "--deadline"]
    assert old.stdout == folder.run("sim", "--faults", "links,forgery", *short).stdout
    assert json.loads(old.stdout)["undecided_histories"] == 0
    many = folder.run("sim", "--seeds", "1..2", "--faults", "tampering", *short)
    assert json.loads(many.stdout)["undecided_histories"] == 0


def test_old_keys_of_the_configuration_warn(make_cluster):
    cluster = make_cluster(1, settings="timing: {keep_awake: 0ms}\nsecurity: {}\n")
    done = cluster.command("up")
    assert done.returncode == 0, done.stderr
    assert re.findall(r"^warning: .* (\w+) has no effect", done.stderr, re.M) == [
        "keep_awake",
        "security",
    ]


def test_no_help_or_message_names_what_is_old(folder):
    said = [folder.run(*each.split(), "--help").stdout for each in ("", "up", "fault", "sim")]
    for wrong in ("zzz: 1", "timing: {zzz: 1}"):
        (folder.path / "cluster.yaml").write_text(f"{wrong}\ncluster: a\nnodes: [{{id: 1}}]\n")
        said.append(folder.run("down").stderr)
    old = r"--deadline|--rejoin|tampering|keep_awake|security|^  (del|cas|kv|chain|link|node) "
    for text in said:
        assert text and not re.search(old, text, re.M), text
