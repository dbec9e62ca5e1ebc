"""What a check needs for programs that use the ZeroMQ front."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from paxledger import _core
from paxledger.cluster.local import Cluster
from paxledger.cluster.zeromq import VARIABLE_PREFIX
from paxledger.lab.checks.roles import Role


def check_addresses(roles: Iterable[Role], cluster: Cluster) -> None:
    """Raise ValueError if an argument of a command names an address that the front lacks."""
    known = cluster.zeromq.environment()
    commands = [role.program for role in roles if isinstance(role.program, list)]
    for word in (word for command in commands for word in command):
        if re.fullmatch(rf"\${VARIABLE_PREFIX}\w+", word) and word[1:] not in known:
            advice = f"there is only {', '.join(known)}" if known else "pass zeromq="
            raise ValueError(f"no entry of the ZeroMQ front has the variable {word}; {advice}")


def entries_like(cluster: Cluster) -> Sequence[Mapping[str, Any]]:
    """Return the entries of a cluster for another one, which gets addresses of its own."""
    return [
        {
            "connect" if entry["connects"] else "bind": "tcp://127.0.0.1:*",
            **{key: entry[key] for key in ("topic", "group", "subscriber", "since")},
            "resend": entry["resend"] or None,
        }
        for entry in _core.read_configuration(cluster._address)["zeromq"]
    ]
