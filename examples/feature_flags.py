"""Feature flags: a service keeps a copy of them in memory, and a watch keeps that up to date.

    python feature_flags.py

The service sees every change, once and in order, although the leader is killed halfway.
"""

from __future__ import annotations

import threading
from collections.abc import Iterable
from typing import Any

import paxledger

PREFIX = "flags/"
CHANGES = 20


def follow(changes: Iterable[paxledger.Change], flags: dict[str, Any], seen: list[int]) -> None:
    """Applies each change to `flags`, until one sets the rollout to 100 %."""
    for change in changes:
        name = change.key.removeprefix(PREFIX)
        if change.deleted:
            del flags[name]
        else:
            flags[name] = change.value
        seen.append(change.revision)
        if flags.get("rollout") == 100:
            return


def main() -> None:
    """Rolls a feature out in steps, while a service follows."""
    with paxledger.Cluster(nodes=3) as cluster:
        operator, service = cluster.client(codec="json"), cluster.client(codec="json")
        operator.put(PREFIX + "dark_mode", False)

        # The present flags, and then every change: nothing falls between the two.
        with service.watch(PREFIX, initial=True) as watch:
            flags = {each.key.removeprefix(PREFIX): each.value for each in watch.next_batch()}
            print(f"the service starts with {flags}")
            seen: list[int] = []
            thread = threading.Thread(target=follow, args=(watch, flags, seen))
            thread.start()

            written = []
            for step in range(1, CHANGES + 1):
                written.append(operator.put(PREFIX + "rollout", 100 * step // CHANGES))
                if step == CHANGES // 2:
                    leader = cluster.wait_for_leader()
                    cluster.kill(leader)
                    print(f"node {leader}, the leader, is killed")
            thread.join()

        if seen != written:
            raise SystemExit(f"the service saw the revisions {seen}, not {written}")
        print(f"the service saw all {len(seen)} changes, in order, and ends with {flags}")


if __name__ == "__main__":
    main()
