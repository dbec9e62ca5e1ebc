"""What a worker knows of the faults of the cluster; see `lab.checks.node_faults`."""

from __future__ import annotations

import time
from typing import NamedTuple


class Conditions(NamedTuple):
    """The faults that change how a worker sends its requests.

    Attributes:
        outage_until: The `time.monotonic()` until which the cluster has no majority.
        lagging: The index of the endpoint of a follower that lags.
    """

    outage_until: float = 0.0
    lagging: int | None = None

    @property
    def is_outage(self) -> bool:
        """Whether the cluster has no majority now."""
        return time.monotonic() < self.outage_until

    @property
    def is_disturbed(self) -> bool:
        """Whether either fault is in effect."""
        return self.is_outage or self.lagging is not None
