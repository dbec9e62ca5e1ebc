"""What one run of a check is to do."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from paxledger.cluster.local import Cluster
from paxledger.codecs import Codec
from paxledger.lab.checks.roles import Role


@dataclass(frozen=True)
class Setup:
    """The arguments of `check`, validated."""

    roles: Mapping[str, Role]
    programs: bytes
    data: Mapping[Any, bytes]
    always: Callable[..., Any] | None
    at_end: Callable[..., Any] | None
    codec: str | Codec
    duration: float
    seed: int
    faults: Any
    cluster: Cluster | None
    nodes: int
    zeromq: Sequence[Mapping[str, Any]]
    timeout: float
    patience: float
