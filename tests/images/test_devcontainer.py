"""The user of the dev container starts a cluster, and needs no further package for that."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

from cluster import ROOT
from containers import container

WORKSPACE = "/workspaces/paxledger"


def test_make_up_works_without_a_network(tmp_path: Path) -> None:
    description = json.loads((ROOT / ".devcontainer/devcontainer.json").read_text())
    user = description["remoteUser"]
    clone = tmp_path / "clone"
    subprocess.run(["git", "clone", "--quiet", "--no-local", ROOT, clone], check=True)
    with container("devcontainer", tmp_path / "log") as dev:
        # An editor mounts the clone, gives it to the user, and sets these variables.
        variables = dict(each.split("=", 1) for each in dev.config["Env"])
        path = description["remoteEnv"]["PATH"].replace("${containerWorkspaceFolder}", WORKSPACE)
        path = path.replace("${containerEnv:PATH}", variables["PATH"])
        options = (
            f"--volume={clone}:{WORKSPACE}",
            f"--workingdir={WORKSPACE}",
            f"--env=PATH={path}",
        )
        dev.run("chown", "-R", f"{user}:", ".", options=(*options, "--user=root"))

        as_user = (*options, f"--user={user}")
        print(dev.run("scripts/internal/up-and-down", options=as_user))
        assert (
            dev.run("which", "paxledger", options=as_user) == f"{WORKSPACE}/build/bin/paxledger\n"
        )
        assert dev.run("sudo", "id", "-u", options=as_user) == "0\n"
