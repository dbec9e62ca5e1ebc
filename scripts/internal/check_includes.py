"""Checks that each module of cpp/ includes only the modules that MAY_INCLUDE allows.

Usage: check_includes.py [ROOT]     ROOT holds cpp/; default: the repository of this script.

Fails on a module that is missing in that table, an include that the table does not allow, an
include of a file that does not exist, a dependency that a CMakeLists.txt declares beyond the
table, a cycle, a header in a pure module that has no business there, and a call that belongs
into base/os.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

# The folders of cpp/ that hold modules. The tables below name a module without its group.
GROUPS = {
    "base": "json logging os watchdog",
    "core": "ledger paxos kv recipes engine trace kubernetes",
    "network": "wire net config",
    "disk": "storage history upkeep",
    "client": "membership",
    "cmdline": "arguments terminal",
    "servers": "node mirror zeromq",
    "undo": "kube value_diff",
    "operations": "health local_cluster backup importer admin verify tracer",
    "tools": "cli console",
}

# The tables call the etcd front "front", since "etcd" is the folder that it shares with the tools.
FRONT = "servers/etcd/"

# Which folder may include what, from low to high: a module, a subfolder or one header.
# A subfolder without a row follows that of its module.
# docs/internals/architecture.md describes the modules.
NET = "net/addresses net/polling net/sockets net/key_file.hpp net/service_manager.hpp"
PACK = "base wire/pack.hpp wire/unpack.hpp"
CLIENT = f"{PACK} os {NET} json wire/client ledger kv"
ROWS = {
    "base": "",
    "json": "base",
    "watchdog": "",
    "os": "base watchdog",
    "logging": "base watchdog",
    "ledger": "base",
    "paxos": "base",
    "kv": "base ledger",
    "recipes": "base kv",
    "engine": "base ledger paxos kv recipes/recipe.hpp",
    "trace": "base json ledger paxos kv engine/writes/batch.hpp",
    "kubernetes": "base json",
    "wire": "base paxos kv ledger",
    "wire/client": f"{PACK} kv ledger",
    "storage": "base os watchdog ledger wire/log paxos/records.hpp",
    "history": "base ledger kv storage",
    "upkeep": "base ledger paxos/messages.hpp kv engine storage history",
    "net": "base os watchdog wire paxos/messages.hpp",
    "net/sockets": f"{PACK} os {NET}",
    "net/status": f"base os {NET}",
    "net/metrics": "base",
    "config": f"base os ledger {NET} kv/user.hpp kv/changes/moment.hpp kv/topics/keys.hpp",
    "client": f"{CLIENT} recipes kubernetes",
    "client/transport": CLIENT,
    "client/proofs": f"{CLIENT} client/transport",
    "client/keys": f"{CLIENT} client/transport client/proofs client/bus/upload.hpp",
    "client/history": f"{CLIENT} client/transport client/proofs client/keys recipes/undo.hpp "
    "kubernetes",
    "client/coordination": f"{CLIENT} client/transport client/keys recipes",
    "client/bus": f"{CLIENT} client/transport client/keys client/coordination recipes",
    "membership": "base os kv client config",
    "arguments": "base os config",
    "terminal": f"base os json {NET} client config membership arguments",
    "importer": "base os kv recipes client config terminal",
    "value_diff": "base json kubernetes terminal/escape.hpp terminal/format.hpp",
    "kube": "base os kv kubernetes client value_diff terminal arguments/words.hpp",
    "node": "base os json watchdog logging ledger paxos kv engine trace wire storage history "
    "upkeep net config membership arguments",
    "node/service": "base json kv engine wire/client history upkeep config/configuration.hpp "
    "net/clients/connection_id.hpp node/counters.hpp",
    "health": "base os json client kv/topics net/addresses config zeromq/report",
    "local_cluster": "base os json client kv/user.hpp net/addresses config membership health "
    "storage/directory.hpp storage/disk/posix_disk.hpp wire/peer/peer_messages.hpp "
    "net/key_file.hpp net/sockets/curve.hpp net/sockets/local_guard.hpp",
    "tracer": "base os trace client",
    "zeromq": f"base os json logging {NET} net/status net/metrics ledger kv recipes client config "
    "storage/disk/crc32c.hpp",
    "zeromq/journal": "base os storage/disk/crc32c.hpp config/disk_reserve.hpp",
    "zeromq/report": "base os json",
    "zeromq/logic": "base kv recipes client/bus/feed_batch.hpp client/bus/message_batch.hpp "
    "zeromq/zmtp",
    "zeromq/zmtp": "base",
    "paxledger": "base kv client ledger config membership recipes/frames.hpp",
    "console": "base os json client health local_cluster ledger kv kubernetes recipes "
    "config membership value_diff kube undo terminal/shell_command.hpp arguments/words.hpp "
    "net/addresses net/sockets/local_guard.hpp",
    "sim": "base json ledger paxos kv recipes engine trace wire storage history upkeep client "
    "node/service",
    "old_data": "base json ledger kv engine storage",
    "etcd": f"base os {NET} kv config",
    "etcd/api": "base json",
    "etcd/tls": "base",
    "etcd/store": "base os kv etcd/api/auth_messages.hpp",
    "etcd/client": f"base os {NET} kv config etcd/api etcd/tls",
    "front": f"base os json logging {NET} kv ledger client config terminal arguments etcd/api "
    "etcd/store etcd/tls net/metrics",
    "mirror": "base os kv client config etcd/client etcd/store",
    "undo": "base os kv kubernetes recipes client config etcd/client kube mirror",
    "backup": "base os ledger kv client config membership health local_cluster etcd/store "
    "engine/state/applied_state.hpp engine/checkpoints/snapshot.hpp storage/recovery storage/disk "
    "history/reader.hpp terminal/format.hpp terminal/streams.hpp",
    "admin": f"base os {NET} ledger kv client config membership health local_cluster backup "
    "terminal/format.hpp terminal/json.hpp",
    "verify": "base ledger kv client old_data admin backup engine/state/applied_state.hpp "
    "engine/checkpoints/snapshot.hpp storage/recovery storage/disk history/audit.hpp "
    "upkeep/messages/message_audit.hpp terminal/format.hpp terminal/json.hpp",
    "cli": f"base os json {NET} ledger kv kubernetes recipes client config membership terminal "
    "health local_cluster console sim kube old_data engine/state/applied_state.hpp "
    "engine/checkpoints/snapshot.hpp storage/recovery storage/disk value_diff history/audit.hpp "
    "history/reader.hpp etcd/store etcd/client arguments importer backup mirror undo logging "
    "admin verify trace tracer zeromq",
}
MAY_INCLUDE = {folder: frozenset(row.split()) for folder, row in ROWS.items()}

# The modules that are a function of their inputs alone.
PURE = frozenset({"base", "ledger", "paxos", "kv", "recipes", "engine", "trace", "kubernetes"})

# Headers that a pure module has no use for: clocks, threads, files, sockets, randomness. The
# header <chrono> is allowed for its durations; check_purity.py sees the call of a clock.
IMPURE_HEADERS = frozenset(
    "thread mutex shared_mutex condition_variable future semaphore latch barrier stop_token "
    "fstream iostream filesystem random ctime time.h sys/time.h unistd.h fcntl.h pthread.h "
    "sys/socket.h sys/random.h netinet/in.h zmq.h zmq.hpp microhttpd.h "
    "openssl/rand.h spdlog/spdlog.h yaml-cpp/yaml.h".split()
)

# Calls that only one file makes, each with that file and with what the others use.
SINGLE_CALLS = {
    re.compile(r"(?<![\w>])::close\("): ("os/descriptor.cpp", "os::Descriptor"),
    re.compile(r"system_clock::now\(|std::time\("): ("os/wall_clock.cpp", "os::wall_now"),
}

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.MULTILINE)
MODULE_CALL = re.compile(r"paxledger_(module|program)\s*\(([^)]*)\)")
KEYWORDS = frozenset({"FOLDER", "FOLDERS", "UNITS", "DEPS", "LIBS", "PRIVATE_LIBS"})


def without_group(file: str) -> str:
    """A path below cpp/ as the tables have it: "core/kv/state.hpp" becomes "kv/state.hpp"."""
    if file.startswith(FRONT):
        return "front/" + file.removeprefix(FRONT)
    group, _, rest = file.partition("/")
    return rest if rest.partition("/")[0] in GROUPS.get(group, "").split() else file


def module_of(file: str) -> str:
    """The module of a path below cpp/."""
    return without_group(file).partition("/")[0]


def is_allowed(folder: str, header: str) -> bool:
    """Whether a file of the row `folder` may include "header", a path like "wire/pack.hpp"."""
    return any(Path(header).is_relative_to(each) for each in {folder, *MAY_INCLUDE[folder]})


def check_source(cpp: Path, path: Path, edges: dict[str, set[str]]) -> list[str]:
    """The faults of one source file; adds the modules that it includes to `edges`."""
    module = module_of(str(path.relative_to(cpp)))
    source = without_group(str(path.relative_to(cpp)))
    folder = max((row for row in MAY_INCLUDE if source.startswith(f"{row}/")), key=len)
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
        owner = module_of(header)
        if owner != module:
            edges.setdefault(module, set()).add(owner)
        if not is_allowed(folder, without_group(header)):
            rows = ", ".join(sorted(MAY_INCLUDE[folder])) or "nothing"
            faults.append(f'{where}: {folder} may not include "{header}" (allowed: {rows})')
    return faults


def check_calls(cpp: Path, path: Path) -> list[str]:
    """The calls of one source file that SINGLE_CALLS leaves to another."""
    source = without_group(str(path.relative_to(cpp)))
    lines = path.read_text(encoding="utf-8").splitlines()
    return [
        f"{path.relative_to(cpp.parent)}:{number}: use {replacement}"
        for call, (caller, replacement) in SINGLE_CALLS.items()
        for number, line in enumerate(lines, start=1)
        if source != caller and call.search(line)
    ]


def may_link(module: str, target: str) -> bool:
    """Whether `target`, like "wire_client", belongs to `module` or to a module of its row."""
    allowed = {module, *(entry.split("/")[0] for entry in MAY_INCLUDE[module])}
    return any(f"{target}_".startswith(f"{each}_") for each in allowed)


def check_cmake(cpp: Path, path: Path) -> list[str]:
    """The faults of one CMakeLists.txt: every module after DEPS has to be allowed by the table.

    A program is the outermost layer of its module and follows the same row.
    """
    module = module_of(str(path.relative_to(cpp)))
    faults = []
    for kind, arguments in MODULE_CALL.findall(path.read_text(encoding="utf-8")):
        keyword = ""
        for word in arguments.split():
            if word in KEYWORDS:
                keyword = word
            elif keyword == "DEPS" and not may_link(module, word):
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
    for path in sorted(cpp.glob("*/**/*")):
        file = str(path.relative_to(cpp))
        if not path.is_file():
            continue
        if module_of(file) not in MAY_INCLUDE:
            faults.append(f"cpp/{file}: its module is missing in the tables of {__file__}")
        elif path.suffix in {".hpp", ".cpp", ".h", ".cc"}:
            faults += check_source(cpp, path, edges) + check_calls(cpp, path)
        elif path.name == "CMakeLists.txt":
            faults += check_cmake(cpp, path)
    cycle = find_cycle(edges)
    if cycle:
        faults.append("cycle: " + " -> ".join(cycle))
    return faults


def main(arguments: list[str]) -> int:
    """Prints the faults; returns the exit code."""
    root = Path(arguments[0]) if arguments else Path(__file__).resolve().parents[2]
    faults = check(root)
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
