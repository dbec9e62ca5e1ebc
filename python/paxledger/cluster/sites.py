"""Regions with round trips between them, in the form of the key `sites` of cluster.yaml."""

from __future__ import annotations

import json
from collections.abc import Mapping
from numbers import Real
from typing import Any

from paxledger import _core
from paxledger.errors import ConfigurationError

# Each site has "nodes", a list of ids, and "round_trip", the time to other sites by their names.
Sites = Mapping[str, Mapping[str, Any]]


def as_setting(value: Any, is_time: bool = False) -> Any:
    """Return sites for cluster.yaml, where a number of seconds needs a unit."""
    if isinstance(value, Mapping):
        return {
            key: as_setting(each, is_time or key == "round_trip") for key, each in value.items()
        }
    if isinstance(value, range | set):
        return list(value)
    return f"{float(value) * 1e6:.0f}us" if is_time and isinstance(value, Real) else value


def checked_sites(sites: Sites, nodes: int) -> Sites:
    """Return them with the round trips of both ways in seconds. Raises ConfigurationError."""
    try:
        return _core.parse_sites(
            json.dumps({"sites": as_setting(sites)}), list(range(1, nodes + 1))
        )
    except ConfigurationError as error:
        raise ConfigurationError(f"invalid sites: {error}") from None


def site_of(sites: Sites, node: int) -> str:
    """Return the name of the site of a node, or an empty text."""
    return next((name for name, site in sites.items() if node in site["nodes"]), "")
