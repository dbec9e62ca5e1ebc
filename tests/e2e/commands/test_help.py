"""Help, suggestions, manual pages, and completions in real shells."""

import os
import pty
import re
import select
import shutil
import subprocess

import pytest

from typed_input import environment, shell
from waiting import scaled

# How each shell starts without the user's settings, and loads the script.
SHELLS = {
    "bash": ("--norc", "source <(paxledger completion bash)"),
    "zsh": ("-f", "autoload compinit; compinit -uD; source <(paxledger completion zsh)"),
    "fish": ("--no-config", "paxledger completion fish | source"),
}
COMPLETED = {
    "hist": "history",
    "-o json lease gr": "-o json lease grant",
    "--endpoint db:7101 und": "--endpoint db:7101 undo",
    "help fault par": "help fault partition",
    "undo --dr": "undo --dry-run",
    "get k --consistency lo": "get k --consistency local",
    "import --format=pr": "import --format=properties",
    "import sett": "import settings.csv",
    "status --file=sett": "status --file=settings.csv",
    "get sett": "get sett",
    "sim --minim": "sim --minimize",
}


@pytest.mark.quick
def test_help_has_groups_and_is_the_same_in_both_spellings(tmp_path):
    overview = shell(tmp_path, "paxledger help").stdout
    assert overview.index("Keys:\n  put ") < overview.index("History:\n  history ")
    others = overview.split("Other commands:")[1].split("Options:")[0]
    assert re.findall(r"^  (\w+)", others, re.M) == ["help", "completion"]
    assert max(map(len, overview.splitlines())) <= 100
    assert overview in shell(tmp_path, "paxledger", 2).stderr
    for command in ("", "undo", "lease grant", "sim"):
        text = shell(tmp_path, f"paxledger help {command}").stdout
        assert "Examples:" in text and text == shell(tmp_path, f"paxledger {command} -h").stdout


def test_a_mistake_gets_a_suggestion(tmp_path):
    for typed, meant in {
        "histroy k --limit 1": "history",
        "help histroy": "history",
        "set k v": "put",
        "heal": "fault heal",
        "lease grnat 1m": "grant",
        "diff --snice 1h": "--since",
        "status -o jsno": "json",
        "kill leader": "fault kill",
        "-o json kill status": "fault kill",
        "endpoint status": "status",
        "version": "--version",
        "get config/ --prefix": "scan PREFIX",
        "get config/ --keys-only": "scan --keys-only",
        "member list -w json": "--output",
    }.items():
        assert f"Did you mean '{meant}'?" in shell(tmp_path, f"paxledger {typed}", 2).stderr


@pytest.mark.skipif(not shutil.which("groff"), reason="there is no groff here")
def test_the_manual_pages_render_without_a_warning(tmp_path):
    shell(tmp_path, "paxledger help --man . && paxledgerd --help-man >paxledgerd.1")
    done = shell(tmp_path, "groff -man -ww -Tutf8 -P-cbou -rLL=120n ./*.1")
    assert done.stderr == ""
    assert "paxledger prune --before '30d ago' --dry-run" in done.stdout
    named = set(re.findall(r"(paxledger[\w-]*)\(1\)", done.stdout))
    assert named | {"paxledgerd"} == {page.stem for page in tmp_path.glob("*.1")}


@pytest.mark.parametrize("name", SHELLS)
def test_tab_completes_in_a_shell(name, tmp_path):
    if not shutil.which(name):
        pytest.skip(f"there is no {name} here")
    (tmp_path / "settings.csv").touch()
    flag, load = SHELLS[name]
    ours, theirs = pty.openpty()
    process = subprocess.Popen(
        ["setsid", "--ctty", name, flag, "-i"],
        cwd=tmp_path,
        env={
            **environment(tmp_path),
            "HOME": str(tmp_path),
            "TERM": "dumb",
            "EDITOR": "",
            "VISUAL": "",
        },
        stdin=theirs,
        stdout=theirs,
        stderr=theirs,
    )

    def answer_to(keys):
        os.write(ours, keys.encode())
        screen = b""
        while not (found := re.search(rb"RESULT (.*?)\r?\n", screen)):
            assert select.select([ours], [], [], scaled(20))[0], screen
            screen += os.read(ours, 4096)
        return found[1].decode()

    try:
        assert answer_to(f"{load}; echo RE''SULT loaded\n") == "loaded"
        for typed, completed in COMPLETED.items():
            # Ctrl-A moves to the start, so the line is printed and not run.
            assert answer_to(f"paxledger {typed}\t\x01echo RE''SULT \n") == f"paxledger {completed}"
    finally:
        process.kill()
        process.wait()
        os.close(ours)
        os.close(theirs)
