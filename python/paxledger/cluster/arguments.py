"""Turns the arguments of `Cluster` into settings: a new cluster.yaml, or overrides of one."""

from __future__ import annotations

import functools
import json
import os
from collections.abc import Callable, Iterable, Mapping
from numbers import Integral, Real
from pathlib import Path
from typing import Any, TypeVar, cast

from paxledger import _core
from paxledger.cluster.ports import PortBlock
from paxledger.cluster.sites import Sites, as_setting, checked_sites
from paxledger.errors import BadRequest, ConfigurationError, ProcessError

Constructor = TypeVar("Constructor", bound=Callable[..., None])

# The arguments that override a key of an existing file.
_KEY_OF = {
    "fault_injection": "fault_injection",
    "heartbeat": "timing.heartbeat",
    "election_timeout": "timing.election_timeout",
    "work_bits": "ledger.work_bits",
}


def notes_keywords(constructor: Constructor) -> Constructor:
    """Store the keywords that the caller has passed in `_passed`, to tell them from defaults."""

    @functools.wraps(constructor)
    def noting(self: Any, *arguments: Any, **keywords: Any) -> None:
        self._passed = keywords
        constructor(self, *arguments, **keywords)

    return cast(Constructor, noting)


def overrides_of(passed: Mapping[str, Any]) -> dict[str, str]:
    """Return keys of cluster.yaml with their values in YAML. The parser judges the values."""
    given = {key: passed[name] for name, key in _KEY_OF.items() if passed.get(name) is not None}
    return {key: json.dumps(_as_text(key, value)) for key, value in given.items()}


def give_name(file: str, name: object) -> None:
    """Name the cluster of a file that leaves that open. Raises ConfigurationError."""
    _core.read_configuration(file)  # A mistake in the file is not one of the argument.
    try:
        _core.choose_name(file, str(name).encode("ascii", "replace").decode())
    except ConfigurationError as refusal:
        raise ConfigurationError(f"cannot apply the argument name={name!r}: {refusal}") from None


def warnings_on(file: str) -> list[str]:
    """Return what the parser says of settings that do not count as they are written."""
    try:
        warnings = _core.read_configuration(file)["warnings"]
    except ConfigurationError:
        return []  # A start reports that itself.
    # Experiments often choose what the advice is against, such as an even number of nodes.
    return [warning["text"] for warning in warnings if not warning["is_advice"]]


def _as_text(key: str, value: Any) -> str:
    if key.startswith("timing.") and isinstance(value, Real):
        return duration_text(float(value))
    if key == "fault_injection" and isinstance(value, Integral):
        return str(bool(value))
    return str(value)


def duration_text(seconds: float) -> str:
    """Return a duration as cluster.yaml has it."""
    return f"{seconds * 1e6:.0f}us"


def placement_of(
    nodes: int, sites: Sites | None, prefer_leader: int | str | Iterable[int | str] | None
) -> dict[str, Any]:
    """Return the keys `sites` and `prefer_leader` of cluster.yaml, as far as they are set."""
    settings = {"sites": as_setting(checked_sites(sites, nodes))} if sites else {}
    if isinstance(prefer_leader, int | str):
        prefer_leader = [prefer_leader]
    if preferred := list(prefer_leader or ()):
        settings["prefer_leader"] = preferred
    return settings


def default_local_users() -> list[str]:
    """Return whom the servers that Python sets up itself admit, unless the caller names others."""
    users = os.environ.get("PAXLEDGER_LOCAL_USERS")
    return users.split(",") if users else []


def access_of(local_users: int | str | Iterable[int | str]) -> dict[str, Any]:
    """Return the key `local_users` of cluster.yaml, if it is set."""
    users = [local_users] if isinstance(local_users, int | str) else list(local_users)
    return {"local_users": users} if users else {}


def free_addresses(nodes: int, ports: PortBlock) -> list[dict[str, Any]]:
    """Return the entries of `nodes` for a new cluster. Raises BadRequest."""
    if not 1 <= nodes <= 9:
        raise BadRequest(f"a cluster has 1 to 9 nodes, not {nodes}")
    host = "127.0.0.1"
    return [
        {
            "id": node,
            "peer": f"tcp://{host}:{ports.take()}",
            "client": f"tcp://{host}:{ports.take()}",
            "http": f"{host}:{ports.take()}",
        }
        for node in range(1, nodes + 1)
    ]


def _yaml_of(item: Mapping[str, Any]) -> str:
    """Return JSON that is also YAML, which writes a character above U+FFFF as one escape."""
    text = json.dumps(item, ensure_ascii=False)
    return "".join(each if " " <= each <= "~" else f"\\U{ord(each):08x}" for each in text)


def write_configuration(directory: Path, settings: dict[str, Any]) -> Path:
    """Create a cluster.yaml. Raises BadRequest, ProcessError."""
    file = directory / "cluster.yaml"
    lists = {key: settings.pop(key) for key in ("nodes", "zeromq") if key in settings}
    text = "".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items())
    for key, items in lists.items():
        text += f"{key}:\n" + "".join(f"  - {_yaml_of(item)}\n" for item in items)
    try:
        directory.mkdir(parents=True, exist_ok=True)
        with file.open("x", encoding="utf-8") as stream:
            stream.write(text)
        _core.read_configuration(file)
    except FileExistsError:
        raise BadRequest(f"{file} exists; open it with Cluster({str(file)!r})") from None
    except ConfigurationError:
        file.unlink()
        raise
    except OSError as failure:
        raise ProcessError(f"cannot create {file}: {failure.strerror}") from failure
    return file
