"""Checks the facts of `surface.py` about the programs of the first release.

`--help` and the lists of known keys leave old names out, so these are tried one by one.
"""

import contextlib
import json
import re
import subprocess
from pathlib import Path

import surface
from cluster import BIN_DIR
from folder import Folder

# Their JSON is recorded, in this order.
COMMANDS = [
    "up", "put k v", "cas c 0 v", "get k", "scan", "kv", "status", "queue", "chain show",
    "chain verify", "chain export history", "fault link 1 2 --delay 1ms", "fault list", "del k",
    "bench --duration 10ms --warm-up 0ms", "fault node 3", "down",
    "sim --seeds 1..2 --minutes 0.01", "explore --commands 0 --crashes 0 --candidacies 1",
]  # fmt: skip
# A hidden group exists only with one of its commands.
GROUPS = {"paxledger chain": "paxledger chain show"}
UNKNOWN = "--zzzzzz"


def is_parsed(fact: str, folder: Folder) -> bool:
    """The line ends with an unknown flag, so nothing runs. The error must be about that alone."""
    line = re.sub(r"<argument (\d)>", lambda found: "1 " * int(found[1]), GROUPS.get(fact, fact))
    program, *words = line.split()
    command = [BIN_DIR / program, *words, UNKNOWN, UNKNOWN]  # the first may be a flag's value
    done = subprocess.run(command, cwd=folder.path, capture_output=True, text=True)
    if words[-1] in ("-h", "--help"):
        return done.returncode == 0 and is_parsed(fact.rpartition(" ")[0], folder)
    refused = re.search(r"(?:unknown \w+|unexpected argument|not expected:) (.*)", done.stderr)
    return bool(refused) and set(refused[1].partition(" (")[0].strip("'").split()) == {UNKNOWN}


def is_read(key: str, folder: Folder) -> bool:
    setting = {}
    for name in reversed(key.split(".")):
        setting = {name: setting}
    nodes = [{"id": 1, "peer": "127.0.0.1:1", "client": "127.0.0.1:2", "http": "127.0.0.1:3"}]
    text = json.dumps({"cluster": "probe", "nodes": nodes, **setting})
    (folder.path / "probe.yaml").write_text(text)
    return "unknown key" not in folder.run("down", "-f", "probe.yaml").stderr


def missing(recorded: surface.Facts, path: Path) -> list[str]:
    """Runs a cluster in `path`."""
    with contextlib.closing(Folder(path)) as folder:
        today = {
            "commands": [*surface.help_facts("paxledger"), *surface.help_facts("paxledgerd")],
            "yaml": list(surface.yaml_facts(folder)),
        }
        for name, is_served in (("commands", is_parsed), ("yaml", is_read)):
            hidden = [fact for fact in recorded[name] if fact not in today[name]]
            today[name] += [fact for fact in hidden if is_served(fact, folder)]
        today |= surface.cluster_facts(folder, COMMANDS)
    return surface.missing(recorded, today)
