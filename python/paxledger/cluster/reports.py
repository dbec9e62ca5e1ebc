"""Asks the nodes of a local cluster for their status."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from paxledger import _core
from paxledger.client.blocking import Client
from paxledger.cluster.sites import Sites, site_of
from paxledger.transport.calls import as_outcome

_TIMEOUT_S = 1.0


def ask_nodes(
    core: _core.LocalCluster,
    db: Client,
    settings: Mapping[int, Mapping[str, Any]],
    states: Mapping[int, str],
    sites: Sites,
) -> list[dict[str, Any]]:
    """Return a report for each node, as `ClusterStatus.of` takes them."""
    reports: dict[int, dict[str, Any]] = {}
    pids = {node: pid or None for node, _, pid in core.processes()}
    for node, state in states.items():
        addresses = {"endpoint": settings[node]["client"], "http": settings[node]["http"]}
        reports[node] = {"id": node, "state": state, "pid": pids.get(node), **addresses}
        reports[node]["directory"] = settings[node]["directory"]
        reports[node]["site"] = site_of(sites, node)
    for node, state in core.fronts():
        reports[node]["etcd_front"] = state
    for node in reports.keys() & core.joining():
        reports[node]["joining"] = True

    endpoint_of = db._connection.endpoint_of
    calls: dict[int, Any] = {
        node: db._core.admin("status", b"", (None, _TIMEOUT_S, endpoint_of(node), False))
        for node, report in reports.items()
        if report["state"] != "paused"
    }
    for node, call in calls.items():
        outcome = as_outcome(call.result())
        if outcome.code:
            reports[node]["error"] = f"no answer: {outcome.message}"
        else:
            reports[node] = {**json.loads(outcome.value), **reports[node]}
            # The node may run on another machine, or as a service.
            reports[node]["state"] = "running"
    return list(reports.values())
