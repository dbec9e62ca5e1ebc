"""A client of etcd that runs beside a test, and fails it if etcd comes to harm.

with SteadyClient(store.servers) as steady:
    ...                      # any failed call, any alarm, or growth past a bound fails the test
    with steady.excused():   # the test itself breaks etcd here
        ...
"""

from __future__ import annotations

import contextlib
import itertools
import re
import threading
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from etcd_front import EtcdError, Server
from waiting import wait_until

MIB = 1 << 20
KEY = b"steady-client"


@dataclass(frozen=True)
class Use:
    """What one member has, or by how much that may grow."""

    memory_bytes: int = 256 * MIB  # without the pages of its database, which the kernel can drop
    database_bytes: int = 64 * MIB
    watches: int = 1000


def use_of(member: Server) -> Use:
    memory = re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{member.pid}/status").read_text())
    watches = re.findall(
        r"(?m)^etcd_debugging_mvcc_watcher_total (\S+)", member.http("/metrics")[1]
    )
    database = member.call("maintenance/status")["dbSize"]
    return Use(int(memory[0]) << 10, database, int(float(watches[0])))


class SteadyClient:
    """Writes one key and reads it back, at each member in turn, and samples their use."""

    def __init__(self, members: Sequence[Server], growth_max: Use | None = None) -> None:
        self.members, self.growth_max = members, asdict(growth_max or Use())
        self.growth = dict.fromkeys(self.growth_max, 0)  # the highest of any member so far
        self.rounds = 0
        self._first = [asdict(use_of(member)) for member in members]
        self._problems: list[str] = []
        self._excuses = 0  # It is odd within `excused`, and never falls.
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def __enter__(self) -> SteadyClient:
        self._thread.start()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        try:
            if not failure:
                self._await_all_members()
        finally:
            self._stopping.set()
            self._thread.join()
        print(f"the steady client made {self.rounds} rounds; etcd grew by {self.growth}")
        if not failure:
            self.check()

    def check(self) -> None:
        assert not self._problems, self._problems[:10]
        excess = {
            name: grown for name, grown in self.growth.items() if grown > self.growth_max[name]
        }
        assert not excess, f"etcd has grown by {excess}; the bounds are {self.growth_max}"

    @contextlib.contextmanager
    def excused(self) -> Iterator[None]:
        """Calls may fail in the block, and until each member has served again."""
        self._excuses += 1
        yield
        self._await_all_members()
        self._excuses += 1

    def _await_all_members(self) -> None:
        goal = self.rounds + len(self.members) + 1
        wait_until(
            "etcd serves the steady client", lambda: self._problems or self.rounds >= goal, 120
        )

    def _run(self) -> None:
        for number in itertools.count():
            if self._stopping.wait(0.05):
                return
            excuses = self._excuses
            try:
                # After a failure, the same member is asked again.
                self._round(self.rounds % len(self.members), b"%d" % number)
                self.rounds += 1
            except (OSError, EtcdError, AssertionError, LookupError) as error:
                if excuses % 2 == 0 and excuses == self._excuses:
                    self._problems.append(repr(error))

    def _round(self, index: int, value: bytes) -> None:
        member = self.members[index]
        written = member.call("kv/put", key=KEY, value=value)["header"]["revision"]
        # A write that has failed can still take effect, so only a newer revision may differ.
        found = member.call("kv/range", key=KEY)["kvs"][0]
        assert found["value"] == value or found["mod_revision"] > written, found
        if alarms := member.call("maintenance/alarm", action="GET").get("alarms"):
            self._problems.append(f"etcd has raised {alarms}")
        for name, amount in asdict(use_of(member)).items():
            self.growth[name] = max(self.growth[name], amount - self._first[index][name])
