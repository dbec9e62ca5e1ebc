"""Every command of `inspect` and `control` answers as it does with Redis.

The exceptions are those that docs/reference/celery.md lists.
"""

from __future__ import annotations

import contextlib
import shutil
import subprocess
from datetime import datetime, timedelta, timezone

import pytest
from celery.worker.control import Panel
from celery_fixtures import QUICK_START, SOON, Shop, url_of, wait_for_version_4

from waiting import wait_until

pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(not shutil.which("redis-server"), reason="run scripts/install-deps celery"),
]

TOMORROW = datetime.now(timezone.utc) + timedelta(days=1)
# These fields depend on the process, the time or the URL. Only their types must agree.
VARYING = {"time_start", "worker_pid", "pid", "uptime", "clock", "rusage", "processes", "broker"}
VARYING |= {"broker_url", "result_backend"}
COMMANDS = {
    **{name: {} for name in "ping active reserved scheduled registered active_queues".split()},
    **{name: {} for name in "stats conf report clock memsample memdump objgraph".split()},
    "query_task": {"ids": ["active", "reserved", "later-0", "unknown"]},
    "revoke": {"task_id": "later-0"},
    "terminate": {"task_id": "unknown", "signal": "TERM"},
    "revoke_by_stamped_headers": {"headers": {"order": "17"}},
    "revoked": {},
    "hello": {"from_node": "other@shop"},
    "rate_limit": {"task_name": "add", "rate_limit": "5/s"},
    "time_limit": {"task_name": "add", "hard": 9, "soft": 8},
    "election": {"id": "1", "topic": "task"},
    "add_consumer": {"queue": "other"},
    "cancel_consumer": {"queue": "other"},
    "autoscale": {"max": 2, "min": 1},
    **{name: {} for name in "enable_events disable_events heartbeat".split()},
    **{name: {} for name in "pool_shrink pool_grow pool_restart".split()},
}


@pytest.fixture
def redis_url(tmp_path):
    socket = tmp_path / "redis"
    command = ["redis-server", "--port", "0", "--unixsocket", socket, "--save", ""]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.DEVNULL) as server:
        try:
            wait_until("Redis listens", socket.exists)
            yield f"redis+socket://{socket}"
        finally:
            server.kill()


def comparable(value):
    if isinstance(value, dict):
        return {
            key: type(each) if key in VARYING else comparable(each) for key, each in value.items()
        }
    return sorted(map(comparable, value), key=str) if isinstance(value, list) else value


def answers_of(folder, url, count):
    folder.mkdir()
    with contextlib.closing(Shop(folder, url, {})) as shop:

        def ask(name, arguments=None):
            (reply,) = shop.app.control.broadcast(
                name, arguments, reply=True, limit=1, timeout=SOON
            )
            return reply["w0@shop"]

        worker = shop.worker("-c1", *QUICK_START)
        for number in range(count):
            options = {"eta": TOMORROW + timedelta(seconds=number), "priority": number % 10}
            shop.app.send_task("add", [number], {"b": "ü"}, task_id=f"later-{number}", **options)
        wait_until("all are scheduled", lambda: len(ask("scheduled")) == count, 300, 0.5)
        shop.s("note", "active", "end", task_id="active").delay()
        wait_until("one is active", lambda: ask("active"), 60)
        shop.s("add", 1, 2, task_id="reserved").delay()
        wait_until("one is reserved", lambda: ask("reserved"), 60)
        answers = {name: ask(name, arguments) for name, arguments in COMMANDS.items()}
        answers["state"] = shop.app.AsyncResult("later-0").state
        answers["purge"] = shop.app.control.purge()
        (folder / "end").touch()
        shop.app.control.shutdown()
        answers["shutdown"] = worker.wait(SOON)
        return answers


@pytest.mark.timeout(900)
@pytest.mark.parametrize("count", [3, 1000])
def test_all_commands_answer_as_with_redis(serving, redis_url, tmp_path, count):
    wait_for_version_4(serving)
    ours = answers_of(tmp_path / "ours", url_of(serving.config), count)
    theirs = answers_of(tmp_path / "theirs", redis_url, count)
    assert set(Panel.meta) <= set(ours)

    # No worker holds a task with a distant eta.
    assert (ours.pop("purge"), theirs.pop("purge")) == (count - 1, 0)
    theirs["stats"]["prefetch_count"] -= count
    theirs["query_task"]["later-0"][1]["hostname"] = None
    for row in theirs["scheduled"]:
        row["request"]["hostname"] = None

    assert ours["stats"]["broker"].keys() == theirs["stats"]["broker"].keys()
    for name in ("report", "memsample", "memdump"):  # These describe the process as text.
        assert type(ours.pop(name)) is type(theirs.pop(name))
    for name, answer in ours.items():
        assert comparable(answer) == comparable(theirs[name]), name
