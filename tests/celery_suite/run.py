#!/usr/bin/env python3
"""Runs Celery's own integration tests with Paxledger as the broker and the result backend.

    .venv/bin/python tests/celery_suite/run.py [--jobs N] [OPTION OF PYTEST…]

The tests come from the source package of the installed Celery, which pip downloads into
build/celery. Each job runs its share in a network namespace that has only loopback, with three
nodes of its own. It also has a Redis, because the tasks of the tests report through one.

Some tests assume an idle machine; retries.py lists them. If only such tests have failed, they run
once more at the end, in a single job. Any other failure is final.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib.metadata
import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

from retries import MAY_BE_RETRIED, choose_retries
from selection import SOME_FAILED

import paxledger

HERE = Path(__file__).resolve().parent
FOLDER = HERE.parents[1] / "build/celery"
VERSION = importlib.metadata.version("celery")
SOURCE = FOLDER / f"celery-{VERSION}"
FAILURES = FOLDER / "failures.txt"
# The other tests use no broker, or test the inside of one particular broker or backend.
TESTS = [
    "test_beat.py",
    "test_canvas.py",
    "test_group_chains.py",
    "test_inspect.py",
    "test_loader.py",
    "test_redis_backend.py::test_concurrent_result_gets_on_shared_pubsub",
    "test_security.py",
    "test_serialization.py",
    "test_tasks.py",
    "test_worker.py::test_concurrency_auto_sizes_prefork_pool",
    "test_worker.py::test_pidbox_reset_after_repeated_control_errors",
]


def download() -> None:
    archive = FOLDER / f"celery-{VERSION}.tar.gz"
    if not archive.exists():
        pip = [sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check"]
        wanted = ["--no-deps", "--no-binary=celery", f"celery=={VERSION}"]
        subprocess.run([*pip, "--dest", FOLDER, *wanted], check=True)
    subprocess.run(["tar", "--no-same-owner", "-xf", archive, "-C", FOLDER], check=True)


def run_share(share: str, options: list[str]) -> int:
    """Runs inside the namespace."""
    if [name for _, name in socket.if_nameindex() if has_address(name)]:
        sys.exit("run.py: --share works only in a new network namespace")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=FOLDER)))
        command = ["redis-server", "--bind", "127.0.0.1", "--save", "", "--logfile", "redis.log"]
        redis = stack.enter_context(subprocess.Popen(command, cwd=folder))
        stack.callback(redis.kill)
        cluster = stack.enter_context(paxledger.Cluster(nodes=3, directory=folder / "cluster"))
        # Some tests start programs of their own, which must know the URLs too.
        (folder / "sitecustomize.py").write_text("import paxledger.celery\n")
        environment = {
            **os.environ,
            "TEST_BROKER": f"paxledger://{cluster.file}",
            "TEST_BACKEND": f"redis-in-name-only://{cluster.file}",
            "REDIS_HOST": "127.0.0.1",
            "REDIS_PORT": "6379",
            "WORKER_LOGLEVEL": "INFO",
            "PYTHONPATH": f"{HERE}:{folder}",
            "SUITE_SHARE": share,
            "SUITE_FAILURES": str(FAILURES),
        }
        pytest = [sys.executable, "-m", "pytest", "-v", "--timeout=300", "--tb=short"]
        plugins = ["-pselection", "-pcelery.contrib.pytest", "-pno:cacheprovider"]
        tests = [f"t/integration/{name}" for name in TESTS]
        return subprocess.call([*pytest, *plugins, *options, *tests], cwd=SOURCE, env=environment)


def has_address(interface: str) -> bool:
    return bool(subprocess.check_output(["ip", "-oneline", "address", "show", "dev", interface]))


def run_jobs(name: str, count: int, options: list[str]) -> set[int]:
    """Returns their exit codes."""
    jobs = {}
    for number in range(count):
        log = FOLDER / f"{name}-{number}.log"
        # With a namespace for processes too, nothing that a job starts can outlive it.
        unshare = "unshare --map-root-user --net --pid --mount-proc --kill-child".split()
        command = [*unshare, sys.executable, __file__, f"--share={number}/{count}", *options]
        with log.open("w") as output:
            jobs[log] = subprocess.Popen(command, stdout=output, stderr=output)
    print(f"The tests of Celery {VERSION} write to {FOLDER}/{name}-*.log", flush=True)
    for log, job in jobs.items():
        shown = 200 if job.wait() else 1
        print(*log.read_text().splitlines()[-shown:], sep="\n", flush=True)
    return {job.returncode for job in jobs.values()}


def run_all(count: int, options: list[str]) -> int:
    download()
    FAILURES.write_text("")
    codes = run_jobs("job", count, options)
    if codes - {0} == {SOME_FAILED}:
        retries = choose_retries(FAILURES.read_text().splitlines())
        for name in retries:
            print(f"Once more: {name} ({MAY_BE_RETRIED[name]})")
        codes = run_jobs("again", 1, [*options, *(f"--only={name}" for name in retries)])
    return int(codes != {0})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0], allow_abbrev=False)
    parser.add_argument("--jobs", type=int, choices=range(1, 17), default=4, metavar="N")
    parser.add_argument("--share", help=argparse.SUPPRESS)
    given, options = parser.parse_known_args()
    os.environ["PATH"] = f"{Path(sys.executable).parent}:{os.environ['PATH']}:/usr/sbin:/sbin"
    return run_share(given.share, options) if given.share else run_all(given.jobs, options)


if __name__ == "__main__":
    sys.exit(main())
