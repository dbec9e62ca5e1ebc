"""The tutorial works as it is written, and prints what it shows."""

import re
import subprocess
from pathlib import Path

from cluster import ROOT
from typed_input import environment, run
from waiting import scaled

END = "-- end of a block --"


def comparable(text: str) -> str:
    """The text without what differs between runs: times, and the width of columns."""
    return " ".join(re.sub(r"(\d{4}-\d\d-\d\d )?[\d:]{8}Z", "TIME", text).split())


def test_the_tutorial_prints_what_it_shows(tmp_path: Path) -> None:
    page = (ROOT / "docs/guide/tutorial.md").read_text(encoding="utf-8")
    steps = re.findall(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", page, re.M | re.S)
    assert len(steps) > 10
    folder = tmp_path / "paxledger-tutorial"
    try:
        done = subprocess.run(
            ["bash", "-euc", f"echo '{END}'\n".join(commands for commands, _ in steps)],
            cwd=tmp_path,
            env={**environment(tmp_path), "HOME": str(tmp_path)},
            input="y\n",
            capture_output=True,
            text=True,
            timeout=scaled(120),
            check=False,
        )
    finally:
        if folder.exists():
            run(["paxledger", "down"], folder)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "warning" not in done.stderr
    for (commands, shown), printed in zip(steps, done.stdout.split(END), strict=True):
        pattern = ".*".join(map(re.escape, comparable(shown).split("…")))
        assert re.search(pattern + "$", comparable(printed)), commands + printed
    assert not folder.exists()
