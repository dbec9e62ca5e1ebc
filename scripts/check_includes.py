"""Checks that each module of cpp/ includes only the modules that MAY_INCLUDE allows.

Usage: check_includes.py [ROOT]     ROOT holds cpp/; default: the repository of this script.

Fails on a module that is missing in that table, an include that the table does not allow, an
include of a file that does not exist, a dependency that a CMakeLists.txt declares beyond the
table, a cycle, and a header in a pure module that has no business there.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

# Which module may include which, from low to high. An entry with a slash allows one header instead
# of the whole module (docs/decisions/0002). docs/internals/architecture.md describes the modules.
MAY_INCLUDE: dict[str, frozenset[str]] = {
    "base": frozenset(),
    "ledger": frozenset({"base"}),
    "paxos": frozenset({"base"}),
    "kv": frozenset({"base", "ledger"}),
    "recipes": frozenset({"base", "kv"}),
    "engine": frozenset({"base", "ledger", "paxos", "kv", "recipes/recipe.hpp"}),
    "wire": frozenset({"base", "paxos", "kv", "ledger"}),
    "storage": frozenset({"base", "ledger", "wire", "paxos/records.hpp"}),
    "history": frozenset({"base", "ledger", "kv", "storage"}),
    "net": frozenset({"base", "wire", "paxos/messages.hpp"}),
    "client": frozenset({"base", "wire", "ledger", "net", "kv", "recipes"}),
    "config": frozenset({"base", "ledger", "net", "kv/user.hpp"}),
    "members": frozenset({"base", "kv", "client", "config"}),
    "terminal": frozenset({"base", "net", "client", "config", "members"}),
    "node": frozenset(
        {"base", "ledger", "paxos", "kv", "engine", "wire", "storage", "history", "net", "config"}
        | {"members", "compat/old_node.hpp"}
    ),
    "control": frozenset(
        {
            "base",
            "client",
            "net/addresses/address.hpp",
            "config",
            "members",
            "storage/directory.hpp",
            "storage/disk/posix_disk.hpp",
            "wire/peer/peer_messages.hpp",
        }
    ),
    "paxledger": frozenset({"base", "kv", "client", "ledger", "members", "config"}),
    "console": frozenset(
        {
            "base",
            "client",
            "control",
            "ledger",
            "kv",
            "recipes",
            "net/addresses/address.hpp",
            "config",
            "members",
        }
    ),
    "sim": frozenset({"base", "ledger", "paxos", "kv", "recipes", "engine", "wire", "storage"}),
    "compat": frozenset(
        {"base", "ledger", "kv", "engine", "wire", "storage", "net/clients/translator.hpp"}
    ),
    "etcd": frozenset({"base", "net", "kv", "ledger", "client", "config", "terminal"}),
    "cli": frozenset(
        {
            "base",
            "client",
            "compat",
            "console",
            "control",
            "sim",
            "terminal",
            "ledger",
            "engine/state/applied_state.hpp",
            "engine/checkpoints/snapshot.hpp",
            "kv",
            "recipes",
            "net/addresses/address.hpp",
            "net/sockets/curve.hpp",
            "net/input_file.hpp",
            "net/key_file.hpp",
            "config",
            "members",
            "storage/recovery/lost_blocks.hpp",
            "storage/disk/posix_disk.hpp",
            "storage/recovery/recovery.hpp",
            "storage/recovery/verify.hpp",
        }
    ),
}

# The module `compat`, and a subfolder of that name in another module, serve old releases.
# Outside of them, only these files call them, each through one header.
COMPAT_HOOKS = {
    "config/configuration_yaml.cpp": "config/compat/old_keys.hpp",
    "cli/application.cpp": "cli/compat/old_names.hpp",
    "cli/history/export_file.cpp": "compat/old_export.hpp",
    "cli/history/log_command.cpp": "compat/old_directory.hpp",
    "cli/simulator/sim_command.cpp": "compat/sim_case.hpp",
    "cli/cluster/upgrade_command.cpp": "compat/upgrade.hpp",
    "cli/history/verify_command.cpp": "compat/old_directory.hpp",
    "node/main.cpp": "compat/old_node.hpp",
}

# The modules that are a function of their inputs alone.
PURE = frozenset({"base", "ledger", "paxos", "kv", "recipes", "engine"})

# Headers that a pure module has no use for: clocks, threads, files, sockets, randomness. The
# header <chrono> is allowed for its durations; scripts/check_purity.py sees the call of a clock.
IMPURE_HEADERS = frozenset(
    "thread mutex shared_mutex condition_variable future semaphore latch barrier stop_token "
    "fstream iostream filesystem random ctime time.h sys/time.h unistd.h fcntl.h pthread.h "
    "sys/socket.h sys/random.h netinet/in.h zmq.h zmq.hpp microhttpd.h "
    "openssl/rand.h spdlog/spdlog.h yaml-cpp/yaml.h".split()
)

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.MULTILINE)
MODULE_CALL = re.compile(r"paxledger_(module|program)\s*\(([^)]*)\)")
KEYWORDS = frozenset({"FOLDER", "FOLDERS", "DEPS", "LIBS", "PRIVATE_LIBS"})


def is_allowed(module: str, header: str) -> bool:
    """Whether a file of `module` may include "header", a path like "wire/codec.hpp"."""
    owner = header.split("/")[0]
    allowed = MAY_INCLUDE[module]
    return owner == module or owner in allowed or header in allowed


def is_compat(file: str) -> bool:
    """Whether a file, a path like "cli/compat/old_names.hpp", serves old releases."""
    return "compat" in file.split("/")[:-1]


def check_source(cpp: Path, path: Path, edges: dict[str, set[str]]) -> list[str]:
    """The faults of one source file; adds the modules that it includes to `edges`."""
    module = path.relative_to(cpp).parts[0]
    source = str(path.relative_to(cpp))
    faults = []
    text = path.read_text(encoding="utf-8")
    for match in INCLUDE.finditer(text):
        where = f"{path.relative_to(cpp.parent)}:{text.count(chr(10), 0, match.start()) + 1}"
        kind, header = match.groups()
        if kind == "<":
            if module in PURE and header in IMPURE_HEADERS:
                faults.append(f"{where}: {module} is pure and may not include <{header}>")
            continue
        if not (cpp / header).is_file():
            faults.append(f'{where}: "{header}" is no file of cpp/')
            continue
        owner = header.split("/")[0]
        if owner != module:
            edges.setdefault(module, set()).add(owner)
        if not is_allowed(module, header):
            rows = ", ".join(sorted(MAY_INCLUDE[module])) or "nothing"
            faults.append(f'{where}: {module} may not include "{header}" (allowed: {rows})')
        elif is_compat(header) and not is_compat(source) and COMPAT_HOOKS.get(source) != header:
            faults.append(f'{where}: only the files of COMPAT_HOOKS may include "{header}"')
    return faults


def linkable(module: str) -> set[str]:
    """The targets that `module` may link: its row, and for one header its module."""
    return {entry.split("/")[0] for entry in MAY_INCLUDE[module]}


def check_cmake(cpp: Path, path: Path) -> list[str]:
    """The faults of one CMakeLists.txt: every module after DEPS has to be allowed by the table.

    A program is the outermost layer of its module and follows the same row.
    """
    module = path.parent.name
    faults = []
    for kind, arguments in MODULE_CALL.findall(path.read_text(encoding="utf-8")):
        keyword = ""
        for word in arguments.split():
            if word in KEYWORDS:
                keyword = word
            elif keyword == "DEPS" and word != module and word not in linkable(module):
                where = path.relative_to(cpp.parent)
                faults.append(f"{where}: paxledger_{kind} of {module} may not depend on {word}")
    return faults


def find_cycle(edges: dict[str, set[str]]) -> list[str]:
    """One cycle of the graph as a list of modules, first and last equal; empty if there is none."""
    done: set[str] = set()

    def visit(module: str, path: list[str]) -> list[str]:
        if module in path:
            return [*path[path.index(module) :], module]
        if module in done:
            return []
        for following in sorted(edges.get(module, set())):
            cycle = visit(following, [*path, module])
            if cycle:
                return cycle
        done.add(module)
        return []

    for start in sorted(edges):
        cycle = visit(start, [])
        if cycle:
            return cycle
    return []


def check(root: Path) -> list[str]:
    """All faults of the tree under `root`, one line each."""
    cpp = root / "cpp"
    if not cpp.is_dir():
        return [f"{cpp}: no such folder"]
    faults = []
    edges: dict[str, set[str]] = {}
    for folder in sorted(path for path in cpp.iterdir() if path.is_dir()):
        if folder.name not in MAY_INCLUDE:
            faults.append(f"cpp/{folder.name}: this module is missing in the table of {__file__}")
            continue
        for path in sorted(folder.rglob("*")):
            if path.suffix in {".hpp", ".cpp", ".h", ".cc"}:
                faults += check_source(cpp, path, edges)
            elif path.name == "CMakeLists.txt":
                faults += check_cmake(cpp, path)
    cycle = find_cycle(edges)
    if cycle:
        faults.append("cycle: " + " -> ".join(cycle))
    return faults


def main(arguments: list[str]) -> int:
    """Prints the faults; returns the exit code."""
    root = Path(arguments[0]) if arguments else Path(__file__).resolve().parent.parent
    faults = check(root)
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
