"""The files, programs and commands of the two guides to ZeroMQ work as they say, on other ports."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from cluster import BIN_DIR, ROOT, Cluster
from cluster_fixtures import MakeCluster
from waiting import scaled, wait_until

PAGES = [ROOT / "docs/guide/zeromq.md", ROOT / "docs/guide/zeromq-operation.md"]
GUIDE = "".join(page.read_text(encoding="utf-8") for page in PAGES)
LOOPBACK = r"tcp://127\.0\.0\.1:\d+"


def blocks(text: str, language: str) -> list[str]:
    found = re.findall(r"^```(\w*)\n(.*?)^```$", text, re.M | re.S)
    return [block for named, block in found if named == language]


class Folder:
    """The folder of a user who has saved the guide's programs, and the entries of all its files."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        free = {
            address: f"tcp://127.0.0.1:{cluster.take_port()}"
            for address in set(re.findall(LOOPBACK, GUIDE))
        }
        self.guide = re.sub(LOOPBACK, lambda found: free[found[0]], GUIDE)
        files = "".join(blocks(self.guide, "yaml"))
        entries = re.findall(rf"(?m)^  - .*{LOOPBACK}.*\n", files)
        with cluster.config.open("a", encoding="utf-8") as config:
            config.write("".join(["history: 7d\nzeromq:\n", *entries]))
        for program in blocks(self.guide, "python"):
            name = program.splitlines()[0].removeprefix("# ")
            (cluster.root / name).write_text(program, encoding="utf-8")

    def run(self, line: str) -> str:
        line = re.sub(r"^paxledger ", f"{BIN_DIR}/paxledger ", line)
        line = re.sub(r"^python3 ", f"{sys.executable} -W error ", line)
        done = subprocess.run(
            ["bash", "-c", line],
            cwd=self.cluster.root,
            capture_output=True,
            text=True,
            timeout=scaled(60),
            check=False,
        )
        assert done.returncode == 0, f"{line}\n{done.stdout}{done.stderr}"
        return done.stdout

    @contextmanager
    def running(self, program: str) -> Iterator[Path]:
        """Runs a program that never ends, and yields the file with its output."""
        output = self.cluster.root / f"{program}.out"
        with ExitStack() as stack:
            file = stack.enter_context(output.open("w"))
            process = subprocess.Popen([sys.executable, self.cluster.root / program], stdout=file)
            stack.enter_context(process)
            stack.callback(process.kill)
            yield output

    def wait_until_archived(self) -> None:
        def is_stored() -> bool:
            subscribers = self.cluster.json("status")["subscribers"]
            return any(each["name"] == "archive" and each["lag"] == 0 for each in subscribers)

        wait_until("the position of the subscriber is stored", is_stored)


@pytest.fixture
def folder(make_cluster: MakeCluster) -> Iterator[Folder]:
    folder = Folder(make_cluster(3))
    try:
        folder.run("paxledger up")
        yield folder
    finally:
        folder.run("paxledger down")


def scans(*words: str) -> str:
    return "".join(f"[b'scan', b'{word}']\n" for word in words)


def wait_for_output(output: Path, ending: str) -> str:
    wait_until(f"the reader prints {ending!r}", lambda: output.read_text().endswith(ending))
    return output.read_text()


def test_the_first_reader_gets_what_was_sent_while_it_was_away(folder: Folder) -> None:
    _, sending, _, *printed = blocks(GUIDE, "text")[0].splitlines(keepends=True)
    folder.run(sending.removeprefix("$ "))
    with folder.running("reader.py") as output:
        assert wait_for_output(output, printed[-1]) == "".join(printed)
        folder.wait_until_archived()
    folder.run("python3 sender.py three")
    with folder.running("reader.py") as output:
        assert wait_for_output(output, scans("three")) == scans("one", "two", "three")


def test_a_reader_that_acknowledges_gets_no_repeats(folder: Folder) -> None:
    for word in "one", "two":
        folder.run(f"python3 sender.py {word}")
        with folder.running("exact.py") as output:
            assert wait_for_output(output, scans(word)) == scans(word)
            folder.wait_until_archived()


def test_a_program_with_keys_is_served_after_a_reload(folder: Folder) -> None:
    (entry,) = re.findall(r"(?m)^  - .*curve: .*\n", GUIDE)
    address = f"tcp://127.0.0.1:{folder.cluster.take_port()}"
    folder.run("python3 keys.py")
    with folder.cluster.config.open("a", encoding="utf-8") as config:
        config.write(entry.replace("tcp://*:5580", address))
    folder.run("paxledger restart --only-zeromq")
    folder.run(f"python3 camera.py {address}")
    with folder.running("reader.py") as output:
        wait_for_output(output, scans("encrypted"))


@pytest.mark.long
def test_the_programs_come_through_all_commands_of_the_guide(folder: Folder) -> None:
    with folder.running("worker.py"), folder.running("reader.py") as output:
        folder.run("python3 sender.py one")
        wait_for_output(output, scans("one"))
        assert folder.run("python3 requester.py") == "b'CAT.PNG'\n"
        assert re.fullmatch(r"stored as \d+\n", folder.run("python3 confirmed.py"))
        assert folder.run("python3 mixed.py") == scans("one") + "b'DOG.PNG'\n"
        assert wait_for_output(output, scans("five")) == scans("one", "four", "five")

        for line in "".join(blocks(folder.guide, "")).splitlines():
            printed = folder.run(line)
            if "request resize" in line:
                assert printed == "BIRD.PNG\n"
            if "--rewind-subscriber archive --since all" in line:
                wait_for_output(output, scans("one", "four", "five", "six") * 2)

        folder.run("python3 sender.py last")
        wait_for_output(output, scans("last"))
        assert folder.run("python3 requester.py") == "b'CAT.PNG'\n"
