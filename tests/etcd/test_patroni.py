"""Patroni keeps two PostgreSQL servers, with the store as its source of truth."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import psutil
import pytest

from etcd_front import Gateway
from outside import installed, run
from ports import PortBlock
from waiting import wait_until

TTL = 20  # the least that Patroni allows
# PostgreSQL does not run as root.
AS_ROOT = os.geteuid() == 0
AS_USER = ("--reuid=postgres", "--regid=postgres", "--init-groups") if AS_ROOT else ()


def postgres_programs() -> Path:
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin"), key=lambda p: float(p.parent.name))
    assert found, "PostgreSQL is missing; scripts/test-etcd installs it"
    return found[-1]


class Member:
    """Patroni with its PostgreSQL."""

    def __init__(self, name: str, root: Path, hosts: str, ports: PortBlock) -> None:
        self.name, self.folder, self.port = name, root / name, ports.take()
        self.api = Gateway(ports.take())
        self.folder.mkdir()
        address = f"127.0.0.1:{self.port}"
        configuration = {
            "scope": "test",
            "name": name,
            "etcd3": {"hosts": hosts},
            "restapi": {"listen": self.api.address, "connect_address": self.api.address},
            "bootstrap": {
                "dcs": {"ttl": TTL, "loop_wait": 2, "retry_timeout": 9},
                "initdb": ["no-sync"],
            },
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "data_dir": str(self.folder / "data"),
                "pgpass": str(self.folder / "pgpass"),
                "bin_dir": str(postgres_programs()),
                "parameters": {"unix_socket_directories": str(self.folder)},
                "pg_hba": [
                    f"host {what} all 127.0.0.1/32 trust" for what in ("all", "replication")
                ],
                "authentication": {
                    "superuser": {"username": "postgres"},
                    "replication": {"username": "replicator", "password": "test"},
                },
            },
            "watchdog": {"mode": "off"},
        }
        (self.folder / "patroni.yml").write_text(json.dumps(configuration))
        if AS_ROOT:
            shutil.chown(self.folder, "postgres")
        patroni = ("/usr/bin/python3", "-m", "patroni", "patroni.yml")
        with (self.folder / "log").open("ab") as log:
            self.process = psutil.Popen(
                ["setpriv", *AS_USER, "--pdeathsig", "TERM", *patroni],
                cwd=self.folder,
                env={"PATH": os.defpath, "HOME": self.folder, "PYTHONPATH": root / "packages"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def state(self) -> dict:
        return json.loads(self.api.http("/patroni")[1])

    def wait_for(self, role: str, timeline: int) -> None:
        def reached() -> bool:
            state = self.state()
            assert (state.get("role"), state.get("timeline")) == (role, timeline), state
            assert role == "primary" or state.get("replication_state") == "streaming", state
            return self.api.http(f"/{role}")[0] == 200

        wait_until(f"{self.name} is the {role} on timeline {timeline}", reached, 90, 0.5)

    def sql(self, statement: str) -> str:
        server = ("-h", "127.0.0.1", "-p", self.port, "-U", "postgres")
        return run(postgres_programs() / "psql", "-XAt", *server, "-c", statement).strip()

    def kill(self) -> None:
        """Kills Patroni and PostgreSQL, as if their machine had failed."""
        if self.process.poll() is not None:
            return
        processes = [self.process, *self.process.children(recursive=True)]
        with contextlib.suppress(OSError, IndexError, psutil.NoSuchProcess):
            pid = (self.folder / "data/postmaster.pid").read_text().split()[0]
            postmaster = psutil.Process(abs(int(pid)))
            processes += [postmaster, *postmaster.children()]
        for process in processes:
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        self.process.wait()

    def close(self) -> None:
        with contextlib.suppress(subprocess.TimeoutExpired, psutil.TimeoutExpired):
            if self.process.poll() is None:
                self.process.terminate()
                self.process.wait(20)
        self.kill()
        print(f"--- {self.name}\n{(self.folder / 'log').read_text()[-6000:]}")


@pytest.fixture
def start_member(store):
    """Starts members in a folder that PostgreSQL's user can reach, as it may not the tests'."""
    with contextlib.ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="patroni-")))
        root.chmod(0o755)
        shutil.copytree(installed("patroni"), root / "packages")
        ports = stack.enter_context(contextlib.closing(PortBlock()))
        yield lambda name: stack.enter_context(
            contextlib.closing(Member(name, root, store.addresses, ports))
        )


def write_and_replicate(primary: Member, replica: Member, number: int) -> None:
    primary.sql(f"create table if not exists steps (n int); insert into steps values ({number})")
    newest = "select max(n) from steps"
    wait_until("the replica has the row", lambda: replica.sql(newest) == str(number), 30, 0.2)


@pytest.mark.timeout(600)
def test_bootstrap_switchover_and_failover(store, start_member):
    def leader_key():
        (found,) = store.servers[0].call("kv/range", key=b"/service/test/leader")["kvs"]
        return found["value"].decode(), found["create_revision"], found["lease"]

    first = start_member("first")
    first.wait_for("primary", 1)
    second = start_member("second")
    second.wait_for("replica", 1)
    write_and_replicate(first, second, 1)

    # Leaders of the store die for longer than Patroni's lease lasts; PostgreSQL notices nothing.
    before = leader_key(), first.state()["postmaster_start_time"]
    end = time.monotonic() + TTL + 5
    while time.monotonic() < end:
        leader = store.leader()
        leader.kill()
        for _ in range(8):
            time.sleep(1)
            assert first.sql("select pg_is_in_recovery()") == "f"
        leader.start()
        time.sleep(1)
    assert (leader_key(), first.state()["postmaster_start_time"]) == before
    second.wait_for("replica", 1)
    write_and_replicate(first, second, 2)

    order = json.dumps({"leader": "first", "candidate": "second"})
    status, text = first.api.http("/switchover", order, timeout=60)
    assert status == 200, text
    second.wait_for("primary", 2)
    first.wait_for("replica", 2)
    assert leader_key()[0] == "second"
    write_and_replicate(second, first, 3)

    second.kill()
    first.wait_for("primary", 3)
    assert leader_key()[0] == "first"
    first.sql("insert into steps values (4)")
    assert first.sql("select n from steps order by n").split() == ["1", "2", "3", "4"]
