"""The blocks of a mirror of cluster version 5 still lead to the states that its node signed."""

from pathlib import Path

import pytest

from mirrors import Mirror

BACKUP = Path(__file__).parent / "format-7/mirror.backup"


@pytest.mark.quick
def test_the_history_of_a_promoted_mirror_opens(tmp_path):
    with Mirror(tmp_path / "empty") as folder:
        assert folder.json("verify", BACKUP)["ok"]
        changes = folder.json("history", "k", "--backup", BACKUP)["changes"]
        found = [(each["revision"], each.get("version"), each.get("value")) for each in changes]
        assert found == [(8, None, None), (7, 5, "listed"), (4, 3, "in parts"), (3, 2, "copied")]
        assert folder.json("diff", "--since", 5, "--backup", BACKUP, code=6)["reason"] == "gap"
