"""The checks of scripts/ find what they are there for: each one is shown a planted fault."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import check_includes
import check_purity
import lint_run
import lint_units

ROOT = Path(__file__).resolve().parents[3]


def write(path: Path, text: str = "") -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    return path


def archive_of(folder: Path, source: str, name: str = "planted.cpp") -> Path:
    """A static library made of one C++ source."""
    write(folder / name, source)
    compile_command = ["g++", "-std=c++20", "-O2", "-c", name, "-o", f"{name}.o"]
    subprocess.run(compile_command, cwd=folder, check=True)
    subprocess.run(["ar", "qc", "libplanted.a", f"{name}.o"], cwd=folder, check=True)
    return folder / "libplanted.a"


# ---- includes


def test_this_repository_keeps_the_module_table() -> None:
    assert check_includes.check(ROOT) == []


def test_a_forbidden_include_is_found_with_its_line(tmp_path: Path) -> None:
    write(tmp_path / "cpp/network/net/socket.hpp")
    write(tmp_path / "cpp/core/paxos/leader.cpp", '// leader\n#include "network/net/socket.hpp"\n')
    (fault,) = check_includes.check(tmp_path)
    assert fault.startswith("cpp/core/paxos/leader.cpp:2: paxos may not include")


def test_a_local_cluster_may_see_the_configuration_of_a_node_and_no_more(tmp_path: Path) -> None:
    write(tmp_path / "cpp/network/config/configuration.hpp")
    write(tmp_path / "cpp/servers/node/event_loop.hpp")
    source = '#include "network/config/configuration.hpp"\n#include "servers/node/event_loop.hpp"\n'
    write(tmp_path / "cpp/operations/local_cluster/cluster.cpp", source)
    (fault,) = check_includes.check(tmp_path)
    assert "node/event_loop.hpp" in fault


def test_a_module_that_the_table_does_not_know_is_found(tmp_path: Path) -> None:
    write(tmp_path / "cpp/helpers/things.hpp")
    (fault,) = check_includes.check(tmp_path)
    assert "cpp/helpers" in fault


def test_an_include_of_a_missing_file_is_found(tmp_path: Path) -> None:
    write(tmp_path / "cpp/base/bytes.cpp", '#include "base/gone.hpp"\n')
    (fault,) = check_includes.check(tmp_path)
    assert "base/gone.hpp" in fault


def test_a_cycle_is_found(tmp_path: Path) -> None:
    write(tmp_path / "cpp/base/bytes.hpp", '#include "core/kv/map.hpp"\n')
    write(tmp_path / "cpp/core/kv/map.hpp", '#include "base/bytes.hpp"\n')
    assert "cycle: base -> kv -> base" in check_includes.check(tmp_path)


def test_a_thread_header_in_a_pure_module_is_found(tmp_path: Path) -> None:
    write(tmp_path / "cpp/core/engine/replica.cpp", "#include <thread>\n")
    write(tmp_path / "cpp/servers/node/loop.cpp", "#include <thread>\n")
    (fault,) = check_includes.check(tmp_path)
    assert fault.startswith("cpp/core/engine/replica.cpp:1")


def test_a_dependency_beyond_the_table_in_cmake_is_found(tmp_path: Path) -> None:
    write(tmp_path / "cpp/core/kv/CMakeLists.txt", "paxledger_module(kv DEPS base net LIBS fmt)\n")
    (fault,) = check_includes.check(tmp_path)
    assert fault.endswith("may not depend on net")


# ---- purity


def test_an_archive_of_pure_code_is_good(tmp_path: Path) -> None:
    source = """#include <map>
    #include <string>
    std::string next(const std::map<int, std::string>& m) { return m.at(1) + std::to_string(2); }
    """
    assert check_purity.check_archive(archive_of(tmp_path, source)) == []


IMPURE = """
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <mutex>
#include <random>
#include <sys/random.h>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
extern "C" void* zmq_ctx_new();
auto f1() { return std::chrono::steady_clock::now(); }
auto f2() { return std::chrono::system_clock::now(); }
auto f3() { return std::time(nullptr); }
int f4(timespec* t) { return clock_gettime(0, t); }
void f5() { std::thread([] {}).join(); }
void f6(std::mutex& m) { m.lock(); }
void f7() { usleep(1); }
void f8() { std::ofstream("x") << 1; }
void* f9() { return std::fopen("x", "r"); }
int f10() { return open("x", O_RDONLY); }
void f11() { std::cout << "x"; }
void f12() { std::puts("x"); }
bool f13() { return std::filesystem::exists("x"); }
int f14() { return socket(1, 1, 0); }
void* f15() { return zmq_ctx_new(); }
unsigned f16() { return std::random_device()(); }
int f17() { return std::rand(); }
auto f18(void* p) { return getrandom(p, 1, 0); }
auto f19() { return std::getenv("HOME"); }
extern "C" int iconv_open(), utf8proc_category(), utf8proc_iterate();
int f20() { return iconv_open() + utf8proc_category() + utf8proc_iterate(); }
"""


def test_impure_code_is_found(tmp_path: Path) -> None:
    faults = check_purity.check_archive(archive_of(tmp_path, IMPURE))
    for what, symbols in {
        "a clock": ["steady_clock3now", "system_clock3now", "time$", "clock_gettime"],
        "a thread": ["6thread4join", "pthread_mutex_lock"],
        "a wait": ["usleep"],
        "a file": ["basic_ofstream", "fopen", "open$", "4cout", "puts", "10filesystem"],
        "a socket": ["socket", "zmq_ctx_new"],
        "a random device": ["13random_device", "rand$", "getrandom"],
        "a table of the system": ["iconv_open", "utf8proc_category"],
        "the environment": ["getenv"],
    }.items():
        for symbol in symbols:
            pattern = rf"uses {what}: (_Z.*)?{symbol}"
            assert any(re.search(pattern, fault) for fault in faults), symbol
    assert not any("utf8proc_iterate" in fault for fault in faults)


def test_last_words_are_allowed_to_a_broken_invariant_alone(tmp_path: Path) -> None:
    source = '#include <cstdio>\nvoid f(int n) { std::fprintf(stderr, "broken %d", n); }'
    for name, good in (("invariant.cpp", True), ("leader.cpp", False)):
        folder = tmp_path / name
        folder.mkdir()
        faults = check_purity.check_archive(archive_of(folder, source, name))
        assert (faults == []) is good, faults


def test_an_archive_that_says_nothing_fails(tmp_path: Path) -> None:
    subprocess.run(["ar", "qc", "libempty.a"], cwd=tmp_path, check=True)
    write(tmp_path / "libbroken.a", "not an archive")
    for name in ("libmissing.a", "libempty.a", "libbroken.a"):
        assert check_purity.check_archive(tmp_path / name)
    good = archive_of(tmp_path, "int f() { return 1; }")
    assert check_purity.check_archive(good, nm="false")
    assert check_purity.check_archive(good, nm="/nonexistent/nm")
    assert check_purity.main([str(tmp_path)]) == 1


# ---- lint


def test_no_file_is_added_to_the_exempt_ones() -> None:
    lines = (ROOT / "scripts/lint-exempt.txt").read_text(encoding="utf-8").splitlines()
    assert len([line for line in lines if not line.startswith("#")]) <= 153


def test_clang_tidy_gets_the_new_files_of_a_target_as_one_unit(tmp_path: Path) -> None:
    def entry(target: str, *sources: str) -> dict[str, str]:
        text = "".join(f'#include "{tmp_path / source}"\n' for source in sources)
        unit = write(tmp_path / f"build/{target}/Unity/unity_0_cxx.cxx", text)
        command = f"c++ -D{target} -Winvalid-pch -include /x/cmake_pch.hxx -c {unit}"
        return {"directory": str(tmp_path), "command": command, "file": str(unit)}

    entries = [
        entry("kv", "cpp/core/kv/tree/tree.cpp"),
        entry("net_test", "tests/net/old.cpp"),
        entry("kv_test", "tests/kv/old.cpp", "tests/kv/new.cpp"),
    ]
    new = [tmp_path / "tests/kv/new.cpp", tmp_path / "tests/kv/new.hpp"]
    module, tests = lint_units.database(entries, new, tmp_path, tmp_path)
    assert module == {**entries[0], "command": f"c++ -Dkv -c {entries[0]['file']}"}
    assert tests["command"] == f"c++ -Dkv_test -c {tests['file']}"
    assert Path(tests["file"]).read_text() == "".join(f'#include "{file}"\n' for file in new)


def test_clang_tidy_reads_each_changed_file_in_as_few_units_as_it_needs(tmp_path: Path) -> None:
    def entry(name: str, text: str) -> dict[str, str]:
        return {"file": str(write(tmp_path / "cpp" / name, text))}

    def chosen(*names: str) -> list[dict[str, str]]:
        return lint_units.covering([node, kv], [tmp_path / "cpp" / n for n in names], tmp_path)

    write(tmp_path / "cpp/core/kv/tree/tree.hpp", "")
    write(tmp_path / "cpp/core/kv/for_others.hpp", '#include "core/kv/tree/tree.hpp"\n')
    kv = entry("core/kv/tree/tree.cpp", '#include "core/kv/tree/tree.hpp"\n')
    node = entry("servers/node/node.cpp", '#include "core/kv/for_others.hpp"\n')
    assert chosen() == []
    assert chosen("core/kv/tree/tree.cpp") == chosen("core/kv/tree/tree.hpp") == [kv]
    assert (
        chosen("core/kv/for_others.hpp")
        == chosen("core/kv/tree/tree.hpp", "servers/node/node.cpp")
        == [node]
    )


def test_a_unit_is_read_again_unless_it_has_passed_as_it_is(tmp_path: Path) -> None:
    def passes(linter: str, version: str = "1") -> bool:
        stamp = tmp_path / lint_run.fingerprint(entry, version, tmp_path)
        return lint_run.lint(entry, [linter], stamp)

    inputs = [write(tmp_path / name) for name in ("cpp/a.hpp", *lint_run.RULES)]
    entry = {"file": str(write(tmp_path / "cpp/a.cpp", '#include "a.hpp"\n')), "command": "c++"}
    for file in inputs:
        write(file, "changed")
        assert not passes("false")
        assert not passes("false"), "a failure leaves no stamp"
        assert passes("true")
        assert passes("false"), "the linter does not run again"
    assert not passes("false", version="2")


def copy_checks(folder: Path) -> Path:
    """Makes a repository with scripts that install nothing. Returns its scripts/check."""
    shutil.copytree(ROOT / "scripts", folder / "scripts")
    shutil.copy(ROOT / ".gitignore", folder)
    for installer in ("install-deps", "internal/venv"):
        write(folder / "scripts" / installer, "#!/bin/sh\n")
    subprocess.run(["git", "init", "--quiet", folder], check=True)
    write(folder / "go.mod", "module example\n")
    return folder / "scripts/check"


@pytest.mark.skipif(not shutil.which("go"), reason="there is no Go here")
def test_since_leaves_out_only_what_is_known_to_be_unchanged(tmp_path: Path) -> None:
    def faulty(since: str) -> list[str]:
        done = subprocess.run([check, "--since", since, "go"], capture_output=True, text=True)
        return re.findall(r"(\w+)\.go:.*self-assignment", done.stderr)

    check, fault = copy_checks(tmp_path), "package p\nfunc F(x int) { x = x }\n"
    write(tmp_path / "old/old.go", fault)
    write(tmp_path / "edited/edited.go", "package p\n")
    write(tmp_path / "exempt/exempt.go", fault)
    write(tmp_path / "scripts/lint-exempt.txt", "exempt/exempt.go\n")
    subprocess.run(["git", "add", "."], cwd=tmp_path, check=True)
    before = subprocess.check_output(["git", "write-tree"], cwd=tmp_path, text=True).strip()
    write(tmp_path / "edited/edited.go", fault)
    write(tmp_path / "new/new.go", fault)
    assert faulty(before) == ["edited", "new"]
    assert faulty("1234567") == faulty("0" * 40) == ["edited", "new", "old"]
    write(tmp_path / "scripts/lint-exempt.txt", "# none\n")
    assert faulty(before) == ["edited", "exempt", "new"]


def test_only_a_commit_that_passed_the_slow_linters_is_recorded(tmp_path: Path) -> None:
    def git(*arguments: str) -> str:
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments]
        return subprocess.check_output(command, cwd=tmp_path, text=True).strip()

    def commit(source: str) -> str:
        write(tmp_path / "code.cpp", source)
        git("add", ".")
        git("commit", "--message", source)
        return git("rev-parse", "HEAD")

    def recorded_after(*arguments: str) -> str:
        subprocess.run([check, *arguments])
        return (tmp_path / ".ci/linted").read_text().strip()

    check, linters = copy_checks(tmp_path), ("lint", "go", "workflows")
    quick_lint = 'check_lint() { grep -q good code.cpp; }\nmain "$@"'
    write(check, check.read_text().replace('main "$@"', quick_lint))
    first = commit("good")
    write(tmp_path / ".ci/linted", first)
    bad = commit("bad")
    assert recorded_after(*linters) == first
    write(tmp_path / "code.cpp", "good, but not committed")
    assert recorded_after(*linters) == first
    mended = commit("good again")
    assert recorded_after("go", "workflows") == first
    assert recorded_after("--since", bad, *linters) == first
    assert recorded_after("--since", first, *linters) == mended
    commit("good again")
    assert recorded_after(*linters) == mended, "the record alone needs no new record"
    commit_meanwhile = "git -c user.name=test -c user.email=test@example.org commit -am late"
    late_lint = f"echo bad >code.cpp; {commit_meanwhile}"
    write(check, check.read_text().replace("grep -q good code.cpp", late_lint))
    commit("good at the start")
    assert recorded_after(*linters) == mended


@pytest.mark.parametrize(
    ("check", "name", "text", "finding"),
    [
        ("shell", "tests/new", "#!/usr/bin/env bash\nrm $1\n", "SC2086"),
        ("shell", "deploy/new.sh", "# shellcheck shell=sh\nrm $1", "SC2086"),
        ("javascript", "cpp/page/new.js", "document.title = missing;\n", "no-undef"),
        ("go", "tests/etcd/new.go", "package p\nfunc F(x int) { x = x }\n", "self-assignment"),
    ],
)
def test_a_new_file_is_linted_unless_it_is_exempt(tmp_path, check, name, text, finding) -> None:
    if check == "go" and not shutil.which("go"):
        pytest.skip("there is no Go here")
    write(tmp_path / name, text)
    command = [copy_checks(tmp_path), check]
    found = subprocess.run(command, capture_output=True, text=True)
    assert found.returncode == 1 and finding in found.stdout + found.stderr, found
    write(tmp_path / "scripts/lint-exempt.txt", f"{name}\n")
    subprocess.run(command, check=True)


def test_ruff_reads_a_new_notebook_unless_it_is_exempt(tmp_path: Path) -> None:
    check = copy_checks(tmp_path)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    for name in (".venv/bin/mypy", ".venv/bin/python", "scripts/build", "scripts/install-python"):
        write(tmp_path / name, "#!/bin/sh\n").chmod(0o755)
    (tmp_path / ".venv/bin/ruff").symlink_to(ROOT / ".venv/bin/ruff")
    cell = {"cell_type": "code", "metadata": {}, "outputs": [], "source": "print(missing)"}
    notebook = {"cells": [cell], "metadata": {}, "nbformat": 4, "nbformat_minor": 4}
    write(tmp_path / "examples/new.ipynb", json.dumps(notebook))
    found = subprocess.run([check, "python"], capture_output=True, text=True)
    assert found.returncode == 1 and "F821" in found.stdout, found
    write(tmp_path / "scripts/lint-exempt.txt", "examples/new.ipynb\n")
    subprocess.run([check, "python"], check=True)


def test_every_planted_bug_fits_the_sources(tmp_path: Path) -> None:
    subprocess.run([sys.executable, ROOT / "scripts/internal/plant.py", ROOT, tmp_path], check=True)


# ---- what installs


def run_install_deps(*arguments: str, path: str | None = None) -> subprocess.CompletedProcess[str]:
    environment = dict(os.environ, PATH=path if path is not None else os.environ["PATH"])
    environment.update(MAMBA_EXE="", CONDA_EXE="")
    return subprocess.run(
        ["/bin/bash", str(ROOT / "scripts/install-deps"), *arguments],
        capture_output=True,
        text=True,
        env=environment,
        check=False,
        stdin=subprocess.DEVNULL,
    )


def fake_system(folder: Path, **programs: str) -> str:
    """A PATH with the given shell programs and the few of the system that the script needs."""
    for name in {"awk", "sed", "id", "env", "dirname"} - programs.keys():
        target = subprocess.run(["which", name], capture_output=True, text=True, check=True)
        (folder / name).symlink_to(target.stdout.strip())
    for name, body in programs.items():
        program = write(folder / name.replace("_", "-"), f"#!/bin/bash\n{body}\n")
        program.chmod(0o755)
    return str(folder)


def test_install_deps_lists_the_packages_of_a_group() -> None:
    packages = run_install_deps("--list", "build").stdout.split()
    assert "libmicrohttpd-dev" in packages
    assert not [name for name in packages if re.search("python|gtest|clang|golang", name)]


def test_install_deps_takes_a_program_that_is_there_however_it_came(tmp_path: Path) -> None:
    path = fake_system(
        tmp_path,
        dpkg_query='case "${@: -1}" in golang-go) exit 1;; esac\necho -n installed',
        apt_cache='echo "  Candidate: 1.0"',
        apt_get='echo "$@"',
        sudo='"$@"',
    )
    run = run_install_deps("bench", path=path)
    assert run.stdout.splitlines()[-1].endswith("install golang-go"), run.stderr
    write(tmp_path / "go", "#!/bin/bash\n").chmod(0o755)
    assert run_install_deps("--check", "bench", path=path).returncode == 0


def test_install_deps_without_root_prints_the_one_command_that_root_has_to_run(
    tmp_path: Path,
) -> None:
    for name, sudo in (("no-sudo", {}), ("refused", {"sudo": "exit 1"})):
        (tmp_path / name).mkdir()
        path = fake_system(
            tmp_path / name,
            id="echo 1000",
            dpkg_query='case "${@: -1}" in cmake|libgtest-dev|clang-tidy*) exit 1;; esac\n'
            "echo -n installed",
            apt_cache="exit 0",  # no package lists yet
            apt_get='echo "must not run"',
            **sudo,
        )
        run = run_install_deps(path=path)
        assert (run.returncode, run.stdout) == (1, "")
        assert run.stderr.splitlines()[-1] == (
            "apt-get update && apt-get install -y --no-install-recommends "
            "cmake libgtest-dev clang-tidy-22"
        )


def test_install_deps_without_apt_prints_what_is_needed_and_fails(tmp_path: Path) -> None:
    run = run_install_deps("build", path=fake_system(tmp_path))
    assert run.returncode == 1
    assert "libzmq3-dev" in run.stderr


def test_install_deps_installs_what_is_missing_and_only_that(tmp_path: Path) -> None:
    log = tmp_path / "apt.log"
    path = fake_system(
        tmp_path,
        dpkg_query='case "${@: -1}" in libisal-dev|clang-tidy*) exit 1;; esac\necho -n installed',
        apt_cache='case "$2" in clang-tidy-22) echo "  Candidate: (none)";; '
        '*) echo "  Candidate: 1.0";; esac',
        apt_get=f'echo "$@" >>{log}',
        sudo='"$@"',
    )
    check = run_install_deps("--check", "build", "check", path=path)
    assert (check.returncode, check.stdout.split()) == (
        1,
        ["libisal-dev", "clang-tidy-22|clang-tidy-19|clang-tidy-18"],
    )
    assert not log.exists()

    run = run_install_deps("build", "check", path=path)
    assert run.returncode == 0, run.stderr
    update, install = log.read_text().splitlines()
    assert update.endswith("update")
    assert install.endswith("install libisal-dev clang-tidy-19"), "the alternative that apt knows"


def test_install_deps_with_everything_here_changes_nothing(tmp_path: Path) -> None:
    path = fake_system(tmp_path, dpkg_query="echo -n installed", apt_get="exit 1")
    assert run_install_deps(path=path).returncode == 0


# ---- what builds


def test_configuring_again_changes_no_command_of_the_compiler(tmp_path: Path) -> None:
    commands = []
    for _ in range(2):
        options = ["-G", "Ninja", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "-DPAXLEDGER_TESTS=OFF"]
        subprocess.run(["cmake", "-S", ROOT, "-B", tmp_path, *options], check=True)
        commands.append((tmp_path / "compile_commands.json").read_text(encoding="utf-8"))
    assert commands[0] == commands[1]


# ---- all scripts

SHELL_SCRIPTS = [
    path
    for path in sorted((ROOT / "scripts").rglob("[a-z]*"))
    if path.is_file() and path.suffix == ""
]


@pytest.mark.parametrize("script", SHELL_SCRIPTS, ids=lambda path: path.name)
def test_a_script_that_is_asked_for_help_does_nothing_else(script: Path) -> None:
    run = subprocess.run(
        ["/bin/bash", script, "--help"], capture_output=True, text=True, timeout=10, check=False
    )
    head = script.read_text(encoding="utf-8").splitlines()[1]
    assert (run.returncode, run.stderr) == (0, "")
    assert run.stdout.splitlines()[0] == head.removeprefix("# ")


def test_the_index_names_every_script() -> None:
    index = (ROOT / "scripts/README.md").read_text(encoding="utf-8")
    scripts = [*ROOT.glob("scripts/[a-z]*"), *ROOT.glob("scripts/internal/[a-z]*")]
    assert [path.name for path in scripts if f"`{path.name}`" not in index] == []


def test_a_step_prints_one_line_and_the_end_of_the_output_if_it_fails(tmp_path: Path) -> None:
    for name in ("good", "bad"):
        write(tmp_path / name, f"#!/bin/sh\nseq 1000\nexit $((1 - {int(name == 'good')}))\n")
        (tmp_path / name).chmod(0o755)
    step = ROOT / "scripts/internal/step"
    good, bad = (
        subprocess.run([step, "Count", tmp_path / name], capture_output=True, text=True)
        for name in ("good", "bad")
    )
    assert (good.returncode, good.stderr) == (0, "")
    assert re.fullmatch(r"Count +0m \d\ds\n", good.stdout)
    assert bad.returncode == 1
    assert "build/log/bad.log" in bad.stderr and bad.stderr.endswith("\n999\n1000\n")
    assert "\n500\n" not in bad.stderr


@pytest.mark.parametrize("is_terminal", [True, False])
def test_a_step_shows_how_far_a_build_is(tmp_path: Path, is_terminal: bool) -> None:
    build, seen = tmp_path / f"build-{is_terminal}", tmp_path / "seen"
    wait = f"for _ in $(seq 600); do [ -e '{seen}' ] || sleep 0.1; done"
    write(build, f"#!/bin/sh\necho '[30/60 1.5s] Building'\n{wait}\n")
    build.chmod(0o755)
    reader, writer = os.openpty() if is_terminal else os.pipe()
    shown = b""
    with subprocess.Popen([ROOT / "scripts/internal/step", "Build", build], stdout=writer) as step:
        os.close(writer)
        while b"step 30 of 60" not in shown and (more := os.read(reader, 1000)):
            shown += more
        seen.touch()
    os.close(reader)
    assert step.returncode == 0
    assert b"step 30 of 60" in shown
    assert (b"\r" in shown) == is_terminal


def test_down_without_a_build_names_the_nodes_that_run(tmp_path: Path) -> None:
    write(tmp_path / "scripts/down", (ROOT / "scripts/down").read_text(encoding="utf-8"))
    with subprocess.Popen(["paxledgerd", "60"], executable="/bin/sleep") as node:
        try:
            write(tmp_path / "data/node-1.pid", f"{node.pid} 12345 some-boot-id\n")
            write(tmp_path / "data/node-2.pid", f"{2**22 + 1} 12345 some-boot-id\n")
            run = subprocess.run(
                ["bash", tmp_path / "scripts/down"], capture_output=True, text=True, check=False
            )
        finally:
            node.kill()
    assert run.returncode == 1
    assert f"processes {node.pid}. " in run.stderr
