"""An app of Celery with its real processes."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import sys
import uuid
from pathlib import Path

import pytest
from celery_shop import make_app

from paxledger.celery.store import store_of
from waiting import scaled, wait_until

SOON = scaled(90)
QUICK_START = ("--without-mingle", "--without-gossip")


class Shop:
    def __init__(self, folder: Path, url: str, settings: dict) -> None:
        self.folder = folder
        self.url = url
        self.settings = settings
        self.app = make_app(url, **settings)
        self.store = store_of(url) if url.startswith("paxledger:") else None
        self.db = self.store and self.store.db
        self.logs: dict[subprocess.Popen, Path] = {}
        (folder / "starts").touch()

    def s(self, name, *args, **options):
        return self.app.tasks[name].s(*args).set(**options)

    def spawn(self, *words, url=None):
        log = self.folder / f"celery-{len(self.logs)}.log"
        search_path = [str(Path(__file__).parent), os.environ.get("PYTHONPATH", "")]
        environment = {
            **os.environ,
            "SHOP_URL": url or self.url,
            "SHOP_SETTINGS": json.dumps(self.settings),
            "PYTHONPATH": os.pathsep.join(search_path),
        }
        with log.open("w") as output:
            process = subprocess.Popen(
                [sys.executable, "-m", "celery", "-A", "celery_shop", *words],
                cwd=self.folder,
                env=environment,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        self.logs[process] = log
        return process

    def worker(self, *words, url=None):
        name = f"w{len(self.logs)}@shop"
        process = self.spawn("worker", "-c2", "-linfo", "-n", name, *words, url=url)
        self.wait_for_log(process, " ready.")
        return process

    def log(self, process):
        return self.logs[process].read_text()

    def wait_for_log(self, process, text):
        def has_it():
            has_ended = process.poll() is not None
            return text in self.log(process) or has_ended

        wait_until(f"the log says {text}", has_it, 90, 0.1)
        assert text in self.log(process)

    def kill(self, process):
        if process.returncode is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def starts(self):
        return (self.folder / "starts").read_text().split()

    def wait_for_start(self, name, count=1):
        wait_until(f"{name} starts", lambda: self.starts().count(name) >= count, 90, 0.1)

    def topic(self, queue="celery"):
        return self.db.topic(self.store.key("queue", queue))

    def wait_until_drained(self):
        wait_until("all tasks are acknowledged", lambda: self.topic().count() == 0, 90, 0.1)

    def close(self):
        for process in self.logs:
            self.kill(process)
            print(self.log(process)[-6000:])
        self.app.close()
        if self.store:
            self.db.close()


def url_of(nodes, options=""):
    """Each URL has a prefix of its own, and so a client and pools of its own."""
    return f"paxledger://{nodes}?prefix={uuid.uuid4().hex[:8]}/&{options}"


def wait_for_version_4(cluster):
    wait_until("the cluster version rises", lambda: cluster.leader().version("cluster") >= 4, 60)


@pytest.fixture
def make_shop(tmp_path):
    with contextlib.ExitStack() as stack:

        def make(url, **settings):
            return stack.enter_context(contextlib.closing(Shop(tmp_path, url, settings)))

        yield make


@pytest.fixture
def shop(make_shop, serving):
    wait_for_version_4(serving)
    return make_shop(url_of(serving.config))
