"""docs/reference/commands.md lists every command, with the JSON that it prints."""

import re
import subprocess
from collections.abc import Iterator

import pytest

import help_text
from cluster import COMMAND, ROOT
from cluster_fixtures import MakeCluster

# They are programs of their own, which a build may lack.
LAUNCHED = {"etcd", "sim", "explore", "notebooks"}


def documented() -> dict[str, str]:
    """The column "JSON" for each command, such as "lease grant"."""
    page = (ROOT / "docs/reference/commands.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| (`.*) \| .* \| (.*) \|$", page.split("\n## Rules\n")[0], re.M)
    return {
        name.strip(): members
        for usages, members in rows
        for name in re.findall(r"`([a-z][a-z -]*)[^`]*`", usages)
    }


def offered(*path: str) -> Iterator[str]:
    """The commands that `--help` lists below `path`."""
    usage = subprocess.check_output([COMMAND, *path, "--help"], text=True)
    names = re.findall(r"^  (\S+)", help_text.sections(usage).get("subcommands", ""), re.M)
    if not names:
        yield " ".join(path)
    for name in names:
        yield from [name] if name in LAUNCHED else offered(*path, name)


@pytest.mark.quick
def test_it_names_every_command_and_no_other() -> None:
    assert set(documented()) == set(offered())


def test_commands_print_the_documented_members(
    make_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = make_cluster().start()
    monkeypatch.chdir(cluster.root)
    reference = documented()

    def check(name: str, arguments: str = "") -> dict[str, object]:
        printed = cluster.json(*name.split(), *arguments.split())
        outer = re.sub(r"\(.*?\)", "", re.sub(r"\]\(.*?\)", "", reference[name]))
        always = set(re.findall(r"`(\w+)`", outer.partition(";")[0]))
        possible = set(re.findall(r"`(\w+)`", outer))
        assert always <= printed.keys() <= possible, f"{name} {arguments}"
        return printed

    (cluster.root / "txn.json").write_text('{"then": [{"op": "put", "key": "t", "value": "v"}]}')
    (cluster.root / "keys.jsonl").write_text('{"key": "i", "value": "v"}\n')
    lease = check("lease grant", "1h")["lease"]
    check("put", f"k v --lease {lease}")
    check("get", "k")
    check("get", "k --verify")
    check("scan", "--verify")
    check("scan", "--count")
    check("history", "k")
    check("history", "k --verify")
    check("diff", "--since 0 --verify")
    check("activity")
    check("undo", "1 --dry-run")
    check("watch", "k --initial --limit 1")
    check("txn", "txn.json --receipt receipt")
    check("import", "keys.jsonl")
    check("delete", "t")
    check("delete", "--prefix i")
    check("lease renew", f"{lease}")
    check("lease revoke", f"{lease}")
    check("publish", "jobs m")
    check("subscribe", "jobs --group g --limit 1")
    check("topic", "jobs")
    check("export", "export.jsonl")
    check("backup", "backup")
    check("keygen", "secret")
    check("bench", "--duration 100ms --warm-up 10ms --outstanding 1")
    for name in ("status", "queue", "log", "verify", "lost show"):
        check(name)
    for name in ("lease list", "fault list", "member list", "member keys"):
        check(name)
