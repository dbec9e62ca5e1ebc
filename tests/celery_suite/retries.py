"""Decides which of Celery's tests may run a second time after they have failed.

A retry can hide a rare bug of the broker. So only those tests get one that give the worker a few
seconds at most, which a busy machine may exceed.
"""

from __future__ import annotations

from collections.abc import Iterable

ONE_SECOND = "waits one second for the worker's answer"
INSPECT = "test_inspect.py::test_Inspect"
TASKS = "test_tasks.py::test_tasks"

MAY_BE_RETRIED = {
    "test_beat.py::test_beat_remote_control::test_a_ticking_beat_keeps_answering": (
        "a beat stops answering if one of its ticks is late"
    ),
    "test_canvas.py::test_result_set::test_join_exhausted_timeout": (
        "needs a task of two seconds to be unfinished when it looks"
    ),
    "test_canvas.py::test_stamping_mechanism::test_linking_stamped_sig": (
        "waits two seconds for a result"
    ),
    f"{INSPECT}::test_active": "needs its task to start within a second",
    f"{INSPECT}::test_active_queues": ONE_SECOND,
    f"{INSPECT}::test_clock": ONE_SECOND,
    f"{INSPECT}::test_conf": ONE_SECOND,
    f"{INSPECT}::test_hello_stamps_received_revoked_ids_locally": ONE_SECOND,
    f"{INSPECT}::test_ping": ONE_SECOND,
    f"{INSPECT}::test_query_task": "needs its task to start within a second",
    f"{INSPECT}::test_registered": ONE_SECOND,
    f"{INSPECT}::test_report": ONE_SECOND,
    f"{INSPECT}::test_revoked": ONE_SECOND,
    f"{INSPECT}::test_scheduled": "needs its task to reach the worker before its question",
    f"{INSPECT}::test_stats": ONE_SECOND,
    f"{TASKS}::test_eta": "needs a task that is due in three seconds to be pending when it looks",
    f"{TASKS}::test_expired": "needs the worker to stay busy until a task has expired",
    f"{TASKS}::test_retry": "waits five seconds for a task to start",
    f"{TASKS}::test_retry_with_unpickleable_exception": "waits five seconds for a task to start",
    f"{TASKS}::test_revoked": "needs its revocation to arrive while the worker is busy",
    "test_worker.py::test_pidbox_reset_after_repeated_control_errors": (
        "waits three seconds for the worker's answer"
    ),
}


def name_of(node_id: str) -> str:
    """Returns pytest's name of a test without the folder and the parameters."""
    return node_id.partition("[")[0].rpartition("/")[2]


def choose_retries(failed: Iterable[str]) -> list[str]:
    """Returns the tests to run again. Ends the run if one of them may not be retried."""
    names = sorted({name_of(node_id) for node_id in failed})
    if not names:
        raise SystemExit("run.py: a job has failed without naming a test")
    if final := [name for name in names if name not in MAY_BE_RETRIED]:
        raise SystemExit(f"run.py: these tests failed, and may not be retried: {' '.join(final)}")
    return names
