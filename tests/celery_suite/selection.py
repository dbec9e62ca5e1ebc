"""A plugin of pytest that chooses among Celery's tests; see run.py."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from celery.app.backends import BACKEND_ALIASES
from retries import name_of

# Many tests suit any backend, but skip themselves unless its URL begins with "redis".
BACKEND_ALIASES["redis-in-name-only"] = "paxledger.celery:Backend"

SOME_FAILED = 10  # pytest's own exit code for that is 1, which a crash has too.
LEFT_OUT = {
    "test_asyncresult_forget_cancels_subscription": "looks inside Redis",
    "test_asyncresult_get_cancels_subscription": "looks inside Redis",
    "test_chord_on_error": "looks inside Redis",
    "test_error_propagates_from_chord": "is expected to fail on Redis",
    "test_chord_header_id_duplicated_on_rabbitmq_msg_duplication": "is expected to fail on Redis",
    "test_revoked_by_headers_complex_canvas": "fails on Redis too",
    "test_task_failed": "fails on Redis too",
    "test_report_with_multiserver_result_backend": "names other hosts",
}


def pytest_addoption(parser):
    parser.addoption("--only", action="append", help="run this test of retries.py; repeatable")


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if only := config.getoption("only"):
        items[:] = [item for item in items if name_of(item.nodeid) in only]
    number, count = map(int, os.environ["SUITE_SHARE"].split("/"))
    items[:] = items[number::count]
    for item in items:
        if reason := LEFT_OUT.get(item.originalname):
            item.add_marker(pytest.mark.skip(reason=reason))


def pytest_runtest_logreport(report):
    if report.failed:
        with Path(os.environ["SUITE_FAILURES"]).open("a") as failures:
            failures.write(f"{report.nodeid}\n")


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session):
    if session.exitstatus == pytest.ExitCode.TESTS_FAILED and not session.shouldfail:
        session.exitstatus = SOME_FAILED
