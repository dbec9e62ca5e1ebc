"""What a check needs for programs that use the ZeroMQ front."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from paxledger import _core
from paxledger.cluster.local import Cluster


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
