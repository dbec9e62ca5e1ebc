"""The check of includes keeps descriptors and the wall clock in base/os, and out of the core."""

from __future__ import annotations

from pathlib import Path

import check_includes


def faults_of(root: Path, sources: dict[str, str]) -> list[str]:
    """Write the sources below cpp/, and return what the check finds."""
    for name, text in sources.items():
        path = root / "cpp" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    return check_includes.check(root)


def test_the_core_cannot_include_os_and_no_tool_the_front(tmp_path: Path) -> None:
    sources = {
        "base/os/wall_clock.hpp": "",
        "servers/etcd/server/server.hpp": "",
        "core/kv/state.cpp": '#include "base/os/wall_clock.hpp"\n',
        "tools/cli/main.cpp": '#include "servers/etcd/server/server.hpp"\n',
    }
    files = [fault.partition(":")[0] for fault in faults_of(tmp_path, sources)]
    assert files == ["cpp/core/kv/state.cpp", "cpp/tools/cli/main.cpp"]


def test_a_bare_close_and_a_second_wall_clock_are_found(tmp_path: Path) -> None:
    source = "void Link::close() {}\n::close(socket);\nstd::chrono::system_clock::now();\n"
    assert faults_of(tmp_path, {"servers/node/link.cpp": source}) == [
        "cpp/servers/node/link.cpp:2: use os::Descriptor",
        "cpp/servers/node/link.cpp:3: use os::wall_now",
    ]
