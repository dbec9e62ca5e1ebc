"""Containers of the images that scripts/test-images has built. They share its network."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from waiting import scaled


def buildah(*arguments: object) -> list[str]:
    """Return a command that uses the images of scripts/test-images."""
    folder = os.environ.get("PAXLEDGER_IMAGES")
    if not folder:
        pytest.fail("these tests need images and a network of their own; run scripts/test-images")
    storage = ("--root", f"{folder}/storage", "--runroot", f"{folder}/state")
    return ["buildah", *storage, *map(str, arguments)]


class Container:
    """Runs commands with the user, the folder and the variables of its image."""

    def __init__(self, image: str, log: Path) -> None:
        self.log = log  # the output of all commands that `start` has started
        self._name = subprocess.check_output(buildah("from", "--pull-never", image), text=True)
        self._name = self._name.strip()
        description = json.loads(subprocess.check_output(buildah("inspect", self._name)))
        self.config = description["OCIv1"]["config"]
        self._processes: list[subprocess.Popen[bytes]] = []

    def run(self, *command: str, options: tuple[str, ...] = (), stdin: str = "") -> str:
        """Return the output of a command, which must succeed. `options` are for `buildah run`."""
        done = subprocess.run(
            buildah("run", *options, self._name, "--", *command),
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def start(self, *command: str, options: tuple[str, ...] = ()) -> None:
        """Start a command, which runs until the container is removed."""
        with self.log.open("ab") as log:
            # The namespace ends all processes of the command together, as an engine would.
            namespace = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
            arguments = namespace + buildah("run", *options, self._name, "--", *command)
            self._processes.append(
                subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            )

    def start_entrypoint(self, *arguments: str, options: tuple[str, ...] = ()) -> None:
        """Start what `podman run IMAGE ARGUMENT…` would start."""
        self.start(*self.config["Entrypoint"], *arguments, options=options)

    def remove(self) -> None:
        """End the commands, print their log, and delete the files."""
        for process in self._processes:
            process.kill()
            process.wait(scaled(30))
        if self._processes:
            print(f"--- {self.log.name}\n{self.log.read_text(errors='replace')[-3000:]}")
        subprocess.run(buildah("rm", self._name), check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def container(image: str, log: Path) -> Iterator[Container]:
    """Make a container that exists during the `with` block."""
    made = Container(image, log)
    try:
        yield made
    finally:
        made.remove()
