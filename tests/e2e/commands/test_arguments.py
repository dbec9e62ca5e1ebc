"""What holds for the values of every command, and messages that name the real problem."""

import json
import re

import pytest

from typed_input import all_options, run, shell

USAGE, REFUSED, CORRUPT, OTHER = 2, 6, 7, 8
MAY_BE_EMPTY = {
    "put value",
    "scan prefix",
    "scan --prefix",
    "watch prefix",
    "watch --prefix",
    "publish value",
    "publish --frame",
    "subscribe --prefix",
    "request value",
    "request --frame",
    "history --prefix",
    "activity --prefix",
    "activity prefix",
    "diff --prefix",
    "diff prefix",
    "topic --prefix",
}
# Arguments of a program too.
MAY_BE_EMPTY |= {"elect value", "elect command", "lock command", "work command"}
# The command refuses an empty one.
KEYS = {"put key", "get key", "delete key", "delete --prefix", "history key", "increment key"}
KEYS |= {"undo --prefix"}


def refusal(arguments, folder):
    done = run(arguments, folder)
    assert done.returncode == (64 if arguments[0] == "paxledgerd" else USAGE), (arguments, done)
    assert not list(folder.iterdir()), arguments
    return done.stderr


def test_every_empty_value_is_refused_with_its_name(tmp_path):
    options = [each for each in all_options() if str(each) not in MAY_BE_EMPTY | KEYS]
    assert len(options) > 100
    for option in options:
        said = f"{option.name}: must not be empty"
        assert said in refusal(option.given(""), tmp_path), option
        if option.place is None:
            assert said in refusal([*option.command, f"{option.name}=", "1"], tmp_path), option


@pytest.mark.parametrize(
    ("kind", "value", "cause"),
    [
        ("UINT", "-1", "whole number"),
        ("UINT", "99999999999999999999", "too large"),
        ("FLOAT", "nan", "a number such as"),
        ("FLOAT", "0,5", "with a point"),
        ("DURATION", "1,5s", "with a point"),
        ("PATH", "-", "cannot use a pipe"),
    ],
)
def test_every_value_that_could_be_misread_is_refused(tmp_path, kind, value, cause):
    options = [each for each in all_options() if each.kind == kind]
    assert options
    for option in options:
        assert cause in refusal(option.given(value), tmp_path), option


@pytest.mark.quick
def test_the_next_option_is_not_taken_for_a_path(tmp_path):
    for option in all_options():
        if option.kind in ("FILE", "PATH") and option.place is None:
            assert "expected a path" in refusal(option.given("--minimize"), tmp_path), option


def test_empty_values_that_have_a_meaning_keep_it_and_rights_are_spelled_out(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    for number in range(10):
        cluster.json("put", f"k{number}", "")
    assert cluster.json("put", "k9", "", "--if-revision", "010\r")["revision"] == 11
    assert [item["value"] for item in cluster.json("scan", "")["items"]] == [""] * 10
    for command in ("put '' v", "get ''", "delete ''"):
        assert "must not be empty" in shell(cluster.root, f"paxledger {command}", REFUSED).stderr
    for arguments, right in (
        ("a", "may read all keys"),
        ("b --role write", "may read and write all keys"),
        ("c --prefix app/", 'may read keys that begin with "app/"'),
        ("d --role admin", "and administer the cluster"),
    ):
        assert right in shell(cluster.root, f"paxledger user add {arguments}").stderr
    assert re.search(r"^d +admin +all$", cluster.command("user", "list").stdout, re.M)
    for arguments, problem in (
        ("--role write --prefix ''", "to grant all keys, leave the option out"),
        ("--prefix= --role write", "to grant all keys, leave the option out"),
        ("--prefix app/ --role admin", "does not limit an administrator"),
    ):
        assert problem in shell(cluster.root, f"paxledger user add e {arguments}", USAGE).stderr
    assert len(cluster.json("user", "list")["users"]) == 4


def test_a_failed_read_never_becomes_data(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    shell(cluster.root, "paxledger put k kept && paxledger member keys >pub && mkdir folder")
    for source in ("<folder", "<&-", "0>/dev/null"):
        for command in (
            "put k -",
            "verify -",
            "verify --history -",
            "get k --verify --keys -",
            "member trust -",
            "backup saved --keys -",
        ):
            said = shell(cluster.root, f"paxledger {command} {source}", OTHER).stderr
            assert "cannot read standard input" in said, (command, source)
    assert "too large" in shell(cluster.root, "paxledger put k - </dev/zero", REFUSED).stderr
    for command in ("keygen folder", "member trust folder", "verify --history folder"):
        assert "Is a directory" in shell(cluster.root, f"paxledger {command}", OTHER).stderr
    assert cluster.json("get", "k")["value"] == "kept"
    # Not "no token", which would leave the port open.
    cluster.stop()
    (cluster.data_dir / "http.token").mkdir()
    assert "http.token: Is a directory" in shell(cluster.root, "paxledgerd", 78).stderr


def test_a_message_names_the_real_problem(make_cluster, tmp_path):
    cluster = make_cluster(1, with_keys=True).start()
    shell(
        cluster.root,
        "paxledger member keys >pub && paxledger put k v --receipt receipt && paxledger backup "
        "backup && paxledger export export && gzip <export >export.gz && mkdir empty",
    )
    token = cluster.json("member", "add")["command"].split()[-1]
    for line, code, said in (
        ("verify missing", OTHER, "cannot read missing: No such file"),
        ("verify receipt", USAGE, "a receipt requires --keys"),
        ("verify data", USAGE, "paxledger verify --data-dir data"),
        ("verify pub", USAGE, "public keys, for --keys"),
        ("verify export.gz", USAGE, "zcat"),
        ("verify --history backup", CORRUPT, "backup is a backup"),
        ("verify receipt --keys cluster.yaml", USAGE, "not what `paxledger member keys` prints"),
        ("get k -f pub", USAGE, "a file for --keys"),
        ("get k -f data/node-1.key", USAGE, "the key of a node"),
        ("get k --endpoint cluster.yaml", USAGE, "use -f cluster.yaml"),
        ("put k - --receipt r --keys -", USAGE, "cannot both use standard input"),
        ("down -f <(cat cluster.yaml)", USAGE, "not a pipe"),
        (f"join {token} db1 -f empty/cluster.yaml", USAGE, "the address comes first"),
        ("init --name 'team #1' --listen 127.0.0.1 -f empty/cluster.yaml", USAGE, "'team #1'"),
        ("notebooks", USAGE, "Python package"),
    ):
        assert said in shell(cluster.root, f"paxledger {line}", code).stderr, line
    assert not list((cluster.root / "empty").iterdir())
    other = make_cluster(1)
    said = shell(other.root, f"paxledger restore {cluster.root}/export", CORRUPT).stderr
    assert "is an export of the history" in said


def test_the_join_command_survives_a_second_shell(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    command = cluster.json("member", "add")["command"]
    token = command.split()[-1].strip("'")
    assert re.fullmatch(r"[A-Za-z0-9._-]+", token)
    twice = shell(cluster.root, f'second() {{ sh -c "echo $*"; }}; second {command}').stdout
    assert twice.split()[-1] == token


def test_up_writes_a_configuration_and_finds_free_ports(tmp_path):
    first, second = tmp_path / "first", tmp_path / "it's $second"
    first.mkdir()
    second.mkdir()
    assert "paxledger up --nodes 3" in shell(first, "paxledger up", USAGE).stderr
    try:
        advice = shell(first, "paxledger up --nodes 3").stdout
        assert len(json.loads(shell(second, "paxledger up --nodes 1 -o json").stdout)["nodes"]) == 1
        written = (first / "cluster.yaml").read_text()
        tried = re.findall(r"^  (paxledger (?:put|get|status).*)", advice, re.M)
        assert "hello" in shell(first, " && ".join(tried)).stdout
        shell(second, "paxledger get greeting", 1)
        shell(first, "paxledger up --nodes 3")
        assert "has 3 nodes, not 5" in shell(first, "paxledger up --nodes 5", USAGE).stderr
        assert "up --nodes 3 --secure" in shell(first, "paxledger user add deploy", USAGE).stderr
        assert "not secured" in shell(first, "paxledger up --nodes 3 --secure", USAGE).stderr
        assert (first / "cluster.yaml").read_text() == written
    finally:
        for folder in (first, second):
            run(["paxledger", "down"], folder)
    (first / "cluster.yaml").unlink()
    assert "holds a node already" in shell(first, "paxledger up --nodes 3", USAGE).stderr
