"""The C++ client as `cmake --install` gives it to other projects."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from outside_project import block_of_the_guide, build_project, example_of_the_guide

from cluster import ROOT
from cluster_fixtures import MakeCluster

GTEST = "find_package(GTest REQUIRED)\ntarget_link_libraries(app PRIVATE GTest::gmock_main)\n"


def output(*command: str | Path, cwd: Path | None = None) -> str:
    return subprocess.run(command, cwd=cwd, stdout=subprocess.PIPE, text=True, check=True).stdout


@pytest.fixture
def prefix(tmp_path: Path) -> Path:
    """Moved after the installation, so no path in it may be absolute."""
    first = tmp_path / "first"
    output("cmake", "--install", ROOT / "build/release", "--component", "client", "--prefix", first)
    return first.rename(tmp_path / "installed here")


@pytest.mark.quick
def test_the_example_of_the_guide_needs_nothing_but_the_installation(
    prefix: Path, tmp_path: Path, make_cluster: MakeCluster
) -> None:
    folder = tmp_path / "app"
    files = example_of_the_guide()
    # A project that was written for an earlier release names that version.
    start, rest = files["CMakeLists.txt"].split("find_package(paxledger")
    files["CMakeLists.txt"] = f"{start}find_package(paxledger 0.2{rest}"
    app = build_project(files, folder, prefix, "-DCMAKE_EXPORT_COMPILE_COMMANDS=1")
    (unit,) = json.loads((folder / "build/compile_commands.json").read_text(encoding="utf-8"))
    assert not re.search(r" -[WDf]", unit["command"]), "flags of ours"
    assert output(app, cwd=make_cluster(1).start().root) == block_of_the_guide("text")


@pytest.mark.quick
def test_the_library_shows_no_internals_and_needs_no_library_of_the_server(prefix: Path) -> None:
    headers = sorted((prefix / "include").rglob("*.*"))
    assert [each.name for each in headers] == [
        "client.hpp",
        "coordination.hpp",
        "errors.hpp",
        "history.hpp",
        "topics.hpp",
        "transaction.hpp",
    ]
    text = "".join(each.read_text(encoding="utf-8") for each in headers)
    own = {f'"paxledger/{each.name}"' for each in headers}
    assert set(re.findall(r"#include (?!<\w+>)(.*)", text)) < own
    strict = ("-Wall", "-Wextra", "-Wpedantic", "-Werror")
    client = ("-include", "paxledger/client.hpp", "-x", "c++", "/dev/null")
    output("c++", "-std=c++17", "-fsyntax-only", *strict, "-I", prefix / "include", *client)

    (library,) = prefix.glob("lib*/**/libpaxledger.so")
    needed = set(re.findall(r"NEEDED.*\[lib(.+?)\.so", output("readelf", "--dynamic", library)))
    assert needed - {"c", "m", "gcc_s", "stdc++"} == {
        "zmq",
        "sodium",
        "crypto",
        "yaml-cpp",
        "utf8proc",
    }
    symbols = output("nm", "--dynamic", "--defined-only", "--demangle", library)
    assert "paxledger::Client::put(" in symbols
    assert not re.findall(r" recv$|paxledger::(?!op::)[a-z]+::.*", symbols, re.M)


def test_every_call_against_real_nodes(
    prefix: Path, tmp_path: Path, make_cluster: MakeCluster, silent: str
) -> None:
    source = (ROOT / "tests/library/client_test.cpp").read_text(encoding="utf-8")
    files = {"CMakeLists.txt": block_of_the_guide("cmake") + GTEST, "main.cpp": source}
    app = build_project(files, tmp_path / "app", prefix, "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror")

    cluster, keyed = make_cluster(1).start(), make_cluster(1, with_keys=True).start()
    (cluster.root / "cluster.pub").write_text(cluster.command("member", "keys").stdout)
    (cluster.root / "other.pub").write_text(keyed.command("member", "keys").stdout)
    user = keyed.command("user", "add", "app", "--role", "write", "--prefix", "app/")
    credentials = tmp_path / "database"
    credentials.touch(0o600)
    credentials.write_text(user.stdout)
    given = {
        "NODE": f"127.0.0.1:{cluster.node(1).client_port}",
        "NODE_PID": str(cluster.node(1).pid),
        "SILENT": silent,
        "CREDENTIALS": str(credentials),
    }
    subprocess.run([app], cwd=cluster.root, env={**os.environ, **given}, check=True)
    verified = cluster.command(
        "verify", cluster.root / "paid.receipt", "--keys", cluster.root / "cluster.pub"
    )
    assert verified.returncode == 0 and "paid" in verified.stdout
