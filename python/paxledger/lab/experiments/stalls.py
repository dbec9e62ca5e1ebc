"""Finds the times in which clients wanted to write, and no write succeeded.

Only the requests count. The schedule does not, because a stall can begin long after its fault, or
without any. But the round trips between the sites of a healthy cluster are not a stall.

Simulated clients record nothing until they have a session. If a fault keeps them from opening one,
the metadata has that time as `sessions_blocked`, which counts as a write that waited.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np
import pandas as pd

# By default a stall is longer than `_QUICK_WRITES` quick writes, within the two limits below.
# The median would not do, because long stalls raise it, and would hide the shorter ones.
_QUICK_QUANTILE = 0.1
_QUICK_WRITES = 3
_LIMIT_MIN_S, _LIMIT_MAX_S = 0.1, 0.5


def find_stalls(
    operations: pd.DataFrame,
    duration: float,
    longer_than: float | None,
    metadata: Mapping[str, Any] | None = None,
) -> pd.DataFrame:
    """Return `start`, `end` and `length` of each stall; see `Result.stalls`."""
    writes = operations[operations["kind"] != "get"]
    if blocked := (metadata or {}).get("sessions_blocked"):
        wait = pd.DataFrame([blocked], columns=["start", "end"]).assign(outcome="timeout")
        writes = wait if writes.empty else pd.concat([wait, writes], ignore_index=True)
    writes = writes.sort_values("end")
    succeeded = writes["outcome"] == "ok"
    if longer_than is None:
        quick = (
            writes.loc[succeeded, "latency"].quantile(_QUICK_QUANTILE) if succeeded.any() else 0.0
        )
        # A write travels to the leader, and from there to a majority.
        most = max(_LIMIT_MAX_S, 2 * _longest_round_trip(metadata or {}) + _LIMIT_MIN_S)
        longer_than = float(np.clip(_QUICK_WRITES * quick, _LIMIT_MIN_S, most))
    ends = writes["end"].to_numpy()
    # For each write, this is the earliest start among it and those that ended later.
    wanted_since = np.minimum.accumulate(writes["start"].to_numpy()[::-1])[::-1]
    # The writes fall into stretches, each of which ends with a success or with the last write.
    lasts = np.flatnonzero(succeeded.to_numpy() | (np.arange(len(ends)) == len(ends) - 1))
    firsts = np.append(0, lasts + 1)[:-1]
    start = np.maximum(wanted_since[firsts], np.append(0.0, ends[lasts])[:-1])
    end = np.minimum(ends[lasts], duration)
    stalls = pd.DataFrame({"start": start, "end": end, "length": end - start})
    return stalls[stalls["length"] > longer_than].reset_index(drop=True)


def _longest_round_trip(metadata: Mapping[str, Any]) -> float:
    """Return the seconds between the two most distant sites of a live or simulated run."""
    times = [t for site in metadata.get("sites", {}).values() for t in site["round_trip"].values()]
    for site in metadata.get("plan", {}).get("network", {}).get("sites", ()):
        times += [microseconds / 1e6 for microseconds in site["round_trips_us"]]
    return float(max(times, default=0))
