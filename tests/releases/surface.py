"""The public surface of Paxledger, as lists of facts. As a program, it prints them as JSON."""

import contextlib
import importlib
import inspect
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import cpp_surface
import deployment_surface
import help_text
import kubernetes_files
import mirror_surface
import paxledger
import zeromq_surface
from answer_surface import Facts, fetch, fields, http_facts, metric_types
from cluster import BIN_DIR
from etcd_front import FRONT
from folder import Folder
from paxledger.celery.url import parse_url
from waiting import wait_until

SUBMODULES = "celery diagram lab op sim".split()
MODULES = ["paxledger", *(f"paxledger.{name}" for name in SUBMODULES)]
NOT_PROMISED = re.compile(
    # Constructors that only the library calls, and other inner parts without an underscore.
    r"paxledger\.(Async)?(Election|Lease|Lock|Message|Subscription|Topic|Transaction|Watch)[( ]"
    r"|paxledger\.((Async)?(Cache|Inbox|Past|UndoPlan)|lab\.Report)[( ]"
    r"|paxledger\.op\.(Condition|Operation)[.( ]|paxledger\.errors\.error_of"
    r"|paxledger\.celery\.(Backend|Transport)[.( ]"  # Only Celery calls these.
    r"|paxledger_(dropped|malformed)_messages_total\{"  # present only after such a message
)
SPECIAL_METHODS = "getitem setitem delitem contains iter len add enter aenter".split()
# Their JSON is recorded, in this order.
COMMANDS = [
    "up", "put k v", "get k", "scan", "status", "queue", "log", "verify", "export history",
    "member list", "backup backup", "fault list", "delete k",
    "lease grant 1h", "put t v --lease LEASE", "get t", "lease renew LEASE", "lease list",
    "txn txn.json --receipt receipt", "member keys", "verify receipt --keys cluster.pub",
    "verify backup --keys cluster.pub", "leader l", "import keys.jsonl",
    "get k --revision REVISION", "history --prefix t",
    "watch t --after WRITTEN --previous --limit 1",
    "lease revoke LEASE", "delete --prefix t", "scan --count", "log --from 1 --to HEIGHT",
    "publish o m", "subscribe o --group g --limit 1", "topic o --keep 9",
    "increment n", "increment n 2", "scan --at REVISION", "history n --diff",
    "diff --since REVISION", "history n --verify --save proof", "verify proof --keys cluster.pub",
    "undo --key n --yes", "import keys.jsonl --dry-run",
    "publish o late --delay 1h --id a", "publish o bad", "topic", "topic o --dead g",
    "backup all --history", "verify all --keys cluster.pub", "history n --backup all",
    "activity", "diff --since REVISION --only created --exclude o*", "txn increment.json",
    "increment w --ttl 1h", "publish o later --delay 2h", "topic o --cancel DELAYED",
    "topic o --delayed", "topic o --purge --dry-run", "topic o --purge --yes",
    "backup backups --history --keep 2", "delete n", "undo --key n --backup all --yes",
    "user accounts", "import objects.jsonl", "scan /registry/ --count",
    "delete --prefix /registry/configmaps/", "kube changes -n shop --since REVISION",
    "kube history cm/settings -n shop", "kube undo -n shop --since IMPORTED --settle 1ms --dry-run",
    "kube undelete -n shop --since IMPORTED --settle 1ms --yes", "kube get cm -n shop",
    "fault partition 1,2 3", "fault heal", "restart",
    "status --wait 1m", "fault drop all 1%", "fault delay leader 1ms", "fault list -o json",
    "fault heal -o json", "import profiles.yaml --document 2",
    "import helm.jsonl", "scan /registry/secrets/ --count", "import upgrade.jsonl",
    "kube undo --release web -n shop --settle 1ms --no-wait --yes",
    "activity -n shop", "activity --by prefix",
    "delete /registry/clusterroles/web", "import terminating.jsonl",
    "kube undelete -n shop --since INSTALLED --settle 1ms --no-wait --dry-run",
    "sim --seed 1", "sim --seeds 1..2",
    "publish b/frames --frame a --frame b", "subscribe b/frames --since all --frames --limit 1",
    "subscribe --prefix b/ --frames --limit 1",
    "subscribe b/frames --subscriber s --frames --limit 1", "topic b/frames",
    "topic b/frames --rewind-subscriber s --since all", "topic b/frames --delete-subscriber s",
    "publish r m", "request r --reply-to REQUEST", "request r m --timeout 100ms",
    "trace --limit 1", "member lead 2", "fault lead 1", "fault stop 3", "fault start 3",
    "fault drop 2 100% --above 1400B", "fault reconnect 2 all",
    "fault kill zeromq", "fault list --output json", "fault start zeromq", "restart --only-zeromq",
    "prune --before now --yes", "down",
]  # fmt: skip
# Words of those commands that are replaced by a field of an earlier answer.
PLACEHOLDERS = {
    "LEASE": ("lease grant 1h", "lease"),
    "REVISION": ("put k v", "revision"),
    "WRITTEN": ("put t v --lease LEASE", "revision"),
    "HEIGHT": ("scan --count", "height"),
    "IMPORTED": ("scan /registry/ --count", "revision"),
    "DELAYED": ("publish o later --delay 2h", "revision"),
    "INSTALLED": ("scan /registry/secrets/ --count", "revision"),
    "REQUEST": ("publish r m", "revision"),
}
# All other commands end with 0.
EXIT_CODES = {
    "kube undelete -n shop --since INSTALLED --settle 1ms --no-wait --dry-run": 3,
    "request r m --timeout 100ms": 5,
}
INCREMENT = {"then": [{"op": "increment", "key": "n", "amount": 2}]}
TRANSACTION = {
    "when": [{"key": "t", "value": "v"}],
    "then": [
        {"op": "put", "key": "t", "value": "w", "previous": True},
        {"op": "put", "key": "l#lock/", "value": "holder", "numbered": True, "ttl_ms": 3_600_000},
        {"op": "delete", "key": "k"},
        {"op": "scan", "prefix": "t"},
        {"op": "transaction", "then": [{"op": "get", "key": "t"}]},
    ],
}
FRONT_ROUTES = ["/version", "/health", "/livez", "/readyz", "/metrics"]
OWN_PROGRAMS = [("etcd",), ("notebooks",)]  # commands without the common flags

# ---- Python


def parameters(name: str, function: Any) -> Iterator[str]:
    try:
        found = list(inspect.signature(function).parameters.values())
    except (TypeError, ValueError):
        return
    required = []
    for place, each in enumerate(each for each in found if each.name != "self"):
        if each.kind in (each.VAR_POSITIONAL, each.VAR_KEYWORD):
            yield f"{name}({'*' if each.kind == each.VAR_POSITIONAL else '**'})"
            continue
        if each.kind != each.POSITIONAL_ONLY:
            yield f"{name}({each.name}=)"
        if each.kind != each.KEYWORD_ONLY:
            yield f"{name}({each.name} at {place})"
        if each.default is each.empty:
            required.append(each.name)
        elif isinstance(each.default, (type(None), int, float, str, bytes)):
            yield f"{name}({each.name} defaults to {each.default!r})"
    yield f"{name} requires [{' '.join(required)}]"


def members(name: str, cls: type) -> Iterator[str]:
    for base in cls.__mro__[1:-1]:
        if issubclass(cls, BaseException) and not base.__name__.startswith("_"):
            yield f"{name} is a {base.__name__}"
    for base in (base for base in cls.__mro__ if base.__module__.startswith("paxledger")):
        found = [*vars(base), *inspect.get_annotations(base)]
        if hasattr(vars(base).get("__init__"), "__code__") and not hasattr(base, "__match_args__"):
            found += re.findall(r"self\.(\w+)(?::[^=\n]+)? = ", inspect.getsource(base.__init__))
        for member in found:
            if member.strip("_") in SPECIAL_METHODS or not member.startswith(("_", "model_")):
                yield f"{name}.{member}"
                if inspect.isroutine(getattr(cls, member, None)) and not member.startswith("_"):
                    yield from parameters(f"{name}.{member}", getattr(cls, member))


def celery_options() -> Iterator[str]:
    """The error about an unknown option lists the known ones."""
    try:
        parse_url("paxledger://127.0.0.1:1?zzzzzz=1")
    except paxledger.Error as error:
        known = re.findall(r"\w+=", str(error).partition("expected")[2])
        yield from (f"Celery's URL takes {name}" for name in known)


def python_facts() -> Iterator[str]:
    yield from celery_options()
    plugin = importlib.import_module("pytest_paxledger")
    yield from (f"the fixture {name}" for name in vars(plugin) if name.startswith("paxledger_"))
    for module in map(importlib.import_module, MODULES):
        own = [n for n, v in vars(module).items() if getattr(v, "__module__", 0) == module.__name__]
        for short in getattr(module, "__all__", [n for n in own if not n.startswith("_")]):
            name, value = f"{module.__name__}.{short}", getattr(module, short)
            yield name
            if inspect.isclass(value) or inspect.isroutine(value):
                yield from parameters(name, value)
            if inspect.isclass(value):
                yield from members(name, value)


# ---- the programs


def help_facts(
    program: str, path: Sequence[str] = (), inherited: Sequence[str] = ()
) -> Iterator[str]:
    name = " ".join([program, *path])
    yield name
    if path == ("etcd",) and not FRONT.exists():
        return
    usage = subprocess.check_output([BIN_DIR / program, *path, "--help"], text=True)
    sections = help_text.sections(usage)
    flags = [] if path in OWN_PROGRAMS else list(inherited)
    for names, rest in re.findall(r"^  (-\S+)(.*)", sections.get("options", ""), re.M):
        choices = re.match(r" \S*:\{(.*?)\}", rest)
        for flag in re.sub(r"\{.*?\}", "", names).split(","):
            flags += [flag, *(f"{flag} {c}" for c in (choices[1].split(",") if choices else []))]
    commands = re.findall(r"^  (\S+)", sections.get("subcommands", ""), re.M)
    yield from (f"{name} {flag}" for flag in flags if not (commands and path))
    for place, _ in enumerate(re.findall(r"^  \S+", sections.get("positionals", ""), re.M), 1):
        yield f"{name} <argument {place}>"
    for command in commands:
        yield from help_facts(program, (*path, command), [f for f in flags if f != "--version"])


def command_facts() -> Iterator[str]:
    yield from help_facts("paxledger")
    yield from help_facts("paxledgerd")
    if FRONT.exists():
        yield from help_facts(FRONT.name)
    for name in ("paxledger notebooks", "python -m paxledger.audit"):
        module = name.removeprefix("python -m ").split()
        usage = subprocess.check_output([sys.executable, "-m", *module, "--help"], text=True)
        yield from (f"{name} {flag}" for flag in re.findall(r"--\w[\w-]*", usage))


def yaml_facts(folder: Folder) -> Iterator[str]:
    """The error about an unknown key lists the known ones."""
    nodes = "nodes: [{id: 1, peer: 127.0.0.1:1, client: 127.0.0.1:2, http: 127.0.0.1:3%s}]"
    probes = {"": nodes % "" + "\nzzzzzz: 1", "nodes.": nodes % ", zzzzzz: 1"}
    for section in ("timing", "limits", "ledger", "etcd", "mirror"):
        probes[f"{section}."] = nodes % "" + f"\n{section}: {{zzzzzz: 1}}"
    probes["zeromq."] = nodes % "" + "\nhistory: keep\nzeromq: [{topic: t, zzzzzz: 1}]"
    probes["sites.*."] = nodes % "" + "\nfault_injection: true\nsites: {east: {zzzzzz: 1}}"
    for prefix, text in probes.items():
        (folder.path / "probe.yaml").write_text(f"cluster: probe\n{text}\n")
        error = folder.run("down", "-f", "probe.yaml").stderr
        known = re.search(r"unknown key.*expected (?:one of:? )?(.*)", error)
        yield from (prefix + key for key in re.findall(r"\w+", known[1] if known else ""))

    counted = folder.path / "counted"
    (counted / "data").mkdir(parents=True)
    (counted / "data/local.yaml").write_text("cluster: probe\nbase_port: 26100\n")
    (counted / "cluster.yaml").write_text("nodes: 5\n")
    if folder.run("down", "-f", counted / "cluster.yaml").returncode == 0:
        yield "nodes as a number"


def configure(folder: Folder) -> list[dict[str, Any]]:
    """Writes the files that the commands read. Returns the addresses of the nodes."""
    doors = ("peer", "client", "http")
    nodes = [
        {"id": node} | {door: f"127.0.0.1:{node}{at}" for at, door in enumerate(doors)}
        for node in (1, 2, 3)
    ]
    if FRONT.exists():
        nodes[0]["etcd"] = "127.0.0.1:1"
    file = folder.path / "cluster.yaml"
    file.write_text(json.dumps({"cluster": "surface", "fault_injection": True, "nodes": nodes}))
    folder.use_free_ports()
    (folder.path / "txn.json").write_text(json.dumps(TRANSACTION))
    (folder.path / "keys.jsonl").write_text('{"key": "t2", "value": "v"}\n')
    (folder.path / "increment.json").write_text(json.dumps(INCREMENT))
    (folder.path / "profiles.yaml").write_text("port: 1\n---\nport: 2\n")
    kubernetes_files.write(folder.path)
    return json.loads(file.read_text())["nodes"]


def words_of(command: str, answers: dict[str, Any]) -> list[object]:
    if command == "log":  # which blocks are the last ten depends on elections
        return ["log", "--from", 1, "--to", answers["scan"]["height"]]
    known = {word: answers[of][name] for word, (of, name) in PLACEHOLDERS.items() if of in answers}
    return [known.get(word, word) for word in re.sub(r" (-o|--output) json$", "", command).split()]


def cluster_facts(folder: Folder) -> Facts:
    nodes = configure(folder)
    node = nodes[0]
    facts: Facts = {"json": []}
    answers: dict[str, Any] = {}
    for command in COMMANDS:
        code = EXIT_CODES.get(command, 0)
        answers[command] = folder.json(*words_of(command, answers), code=code)
        facts["json"] += fields(answers[command], f"{command}: ")
        if command == "up" and "etcd" in node:  # a front raises the revision only before any write
            wait_until("the front is healthy", lambda: fetch(node["etcd"], ["/health"]))
        if command == "member keys":
            (folder.path / "cluster.pub").write_text(folder.run("member", "keys").stdout)
        if command == "scan":
            folder.json("fault", "heal")  # waits until all nodes are ready
            facts |= http_facts(node["http"])
            if "etcd" in node:
                pages = fetch(node["etcd"], FRONT_ROUTES)
                facts["etcd routes"] = list(pages)
                facts["etcd metrics"] = metric_types(pages.get("/metrics", ""))
        if command == "publish o bad":  # A failing worker makes it a dead message.
            folder.run("work", "o", "--group=g", "--max-attempts=1", "--idle=1s", "--", "false")
        if command == "publish r m":
            folder.run("work", "r", "--group=g", "--reply", "--idle=1s", "--", "cat")
        if command == "log --from 1 --to HEIGHT":  # not earlier, or `log` shows the front's writes
            facts |= zeromq_surface.facts(folder)
        if command == "topic o --dead g":  # The metrics of groups exist only now.
            for each in nodes:
                facts["metrics"] += http_facts(each["http"])["metrics"]
    return facts


def record(path: Path) -> Facts:
    """The facts of the installed package and the built programs. Runs a cluster in `path`."""
    facts = {
        "python": list(python_facts()),
        "commands": list(command_facts()),
        "cpp": list(cpp_surface.facts()),
        "deployment": list(deployment_surface.facts()),
    }
    with contextlib.closing(Folder(path)) as folder:
        facts["yaml"] = list(yaml_facts(folder))
        facts |= cluster_facts(folder)
    if FRONT.exists():
        facts |= mirror_surface.facts(path / "mirrored")
    return {
        surface: sorted({fact for fact in found if not NOT_PROMISED.match(fact)})
        for surface, found in facts.items()
    }


def holds(fact: str, facts: Sequence[str]) -> bool:
    if fact in facts:
        return True
    name, requires, before = fact.partition(" requires ")  # fewer required arguments are fine
    now = [
        each.partition(requires)[2]
        for each in facts
        if requires and each.startswith(name + requires)
    ]
    return bool(now) and set(now[0][1:-1].split()) <= set(before[1:-1].split())


def missing(recorded: Facts, today: Facts) -> list[str]:
    return [
        f"{surface}: {fact}"
        for surface, facts in recorded.items()
        for fact in facts
        if not holds(fact, today.get(surface, []))
    ]


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        print(json.dumps(record(Path(temporary)), indent=1))
