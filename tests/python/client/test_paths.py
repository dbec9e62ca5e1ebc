"""Paths that are no text, files that are no UTF-8, and what the system refuses."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from paxledger import Client, errors
from paxledger.cluster.local import Cluster
from paxledger.programs import find_program

ONE_NODE = (
    "nodes:\n  - {id: 1, peer: 'tcp://127.0.0.1:7291', "
    "client: 'tcp://127.0.0.1:7191', http: '127.0.0.1:7391'}\n"
)


@pytest.fixture
def odd(tmp_path: Path) -> Path:
    """A directory whose name is not UTF-8."""
    folder = Path(os.fsdecode(os.fsencode(tmp_path) + b"/caf\xe9"))
    folder.mkdir()
    return folder


@pytest.mark.quick
def test_a_file_that_is_no_utf8_is_named_with_the_place_and_what_was_expected(
    tmp_path: Path,
) -> None:
    file = tmp_path / "cluster.yaml"
    file.write_bytes(b"# a comment\ncluster: caf\xe9\n" + ONE_NODE.encode())
    said = rf"{file}:2:13: found the byte \xe9, expected text in UTF-8"
    with pytest.raises(errors.ConfigurationError) as caught:
        Cluster(file)
    assert str(caught.value) == said
    for command in (
        [find_program("paxledger"), "status", "-f", str(file)],
        [find_program("paxledgerd"), "--config", str(file), "--node", "1"],
    ):
        ended = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
        assert ended.returncode != 0
        assert said in ended.stderr, ended


def test_a_cluster_works_below_a_path_that_is_no_text(odd: Path) -> None:
    with Cluster(nodes=1, directory=odd) as cluster:
        cluster.client().put("k", "v")
        assert cluster.node(1).directory.startswith(str(odd.resolve()))
        assert cluster.logs(1)
        assert repr(cluster)
        assert Path(cluster.file).read_bytes()
    for path in (os.fsencode(odd / "cluster.yaml"), odd / "cluster.yaml"):
        assert Cluster(path).ids == (1,)


def test_an_error_in_a_file_of_such_a_path_can_be_printed(odd: Path) -> None:
    file = odd / "cluster.yaml"
    file.write_text("nonsense: 1\n")
    with pytest.raises(errors.ConfigurationError) as caught:
        Cluster(file)
    assert r"caf\xe9/cluster.yaml:1:1: " in str(caught.value)
    str(caught.value).encode()


def test_a_path_that_the_system_refuses_is_named(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    below = tmp_path / "file" / "cluster"
    with pytest.raises(errors.ProcessError, match=r"file.*: Not a directory"):
        Cluster(nodes=1, directory=below)
    with pytest.raises(errors.ProcessError, match=r"file/cluster: Not a directory"):
        Cluster(below)


def test_a_configuration_is_found_under_any_name(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    with Cluster(nodes=1, directory="~/secrets") as cluster:
        cluster.client().put("k", "v", receipt="~/receipt")
        for name in ("secrets/database", "database"):
            Path(name).symlink_to(cluster.file)
        for name in ("secrets/database", "database", "~/secrets/database"):
            with Client(name, trust_file="~/trust") as db:
                assert db.get("k", verify=True) == b"v"
    assert {each.name for each in tmp_path.iterdir()} >= {"receipt", "trust"}
    assert not Path("~").exists()
    with pytest.raises(errors.ConfigurationError, match="secrets/typo: no such file"):
        Client("secrets/typo")


def test_an_empty_path_is_refused_with_its_name(tmp_path: Path) -> None:
    for name in ("file", "directory"):
        with pytest.raises(errors.BadRequest, match=f"{name} must not be empty"):
            Cluster(**{name: ""})
    for name in ("keys", "trust_file"):
        with pytest.raises(errors.BadRequest, match=f"{name} must not be empty"):
            Client("127.0.0.1:1", **{name: ""})
    with Client("127.0.0.1:1") as db, pytest.raises(errors.BadRequest, match="receipt must not"):
        db.put("k", "v", receipt="")
