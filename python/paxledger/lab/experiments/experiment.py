"""Starts and stops experiments.

The threads of an experiment refer to its `Recorder`, and only the user refers to its `Run`. So the
end of a `Run` shows that the user has let go of it.
"""

from __future__ import annotations

import atexit
import os
import warnings
import weakref
from collections.abc import Iterable, Sequence
from concurrent.futures import wait

from paxledger.cluster import cells
from paxledger.cluster.local import Cluster
from paxledger.lab.experiments.recorder import Recorder
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.workload import Workload
from paxledger.lab.schedule import Action, actions_within

_INTERRUPTED = "the experiment was interrupted"
_REPLACED = "an earlier experiment was stopped, because a newer one has replaced its Run"
_STILL_RUNS = "an experiment without a variable runs until lab.stop_all()"
_EXIT_WAIT_S = 10.0

_recorders: list[Recorder] = []  # the recorders that have not finished
_newest: weakref.WeakSet[Recorder] = weakref.WeakSet()  # only the recorder that started last


def start(
    cluster: Cluster,
    workload: Workload | Sequence[Workload],
    schedule: Action | Iterable[Action] = (),
    *,
    seed: int | None = None,
    interval: float = 0.1,
    check: bool = False,
) -> Run:
    """Start an experiment in the background. It runs until `stop` is called.

    Everything that breaks the cluster meanwhile is recorded, whether the schedule does it or you.

    Args:
        cluster: A running cluster. For a simulated one, use `paxledger.sim.run`.
        workload: What clients do; several workloads run at the same time.
        schedule: What to do when: `at(2, "kill leader")`, `every(5, "cut 1 2", duration=1)`.
        seed: Determines keys, values and random nodes; None for a random one.
        interval: Seconds between samples of the state of the nodes.
        check: Record the values, and judge at the end whether they are linearizable. The run does
            not pass if an action never happened, or if it had other requests than get, put and
            delete.

    Raises:
        TypeError: The cluster is simulated.
        ValueError: The cluster cannot perform an action, or a workload names an unknown node.
        NoQuorum: The cluster does not serve, so that the first keys could not be written.

    Example:
        >>> run = start(cluster, phonebook(rate=500))
        >>> fault = cluster.kill("leader")
        >>> run.stop().faults["kind"].tolist()
        ['kill']
    """
    return Run(cluster, workload, schedule, seed=seed, interval=interval, check=check)


def run(
    cluster: Cluster,
    workload: Workload | Sequence[Workload],
    schedule: Action | Iterable[Action] = (),
    *,
    duration: float = 10.0,
    seed: int | None = None,
    interval: float = 0.1,
    check: bool = False,
) -> Result:
    """Run an experiment for some seconds, and return what happened. See `start`.

    After Ctrl-C, all faults of the schedule are undone, and `partial_result` has the result.

    Raises:
        ValueError: An action is due only after `duration`.

    Example:
        >>> schedule = [at(0.2, "pause follower", duration=0.2)]
        >>> run(cluster, Workload(rate=100), schedule, duration=0.6).faults["kind"].tolist()
        ['pause']
    """
    actions = actions_within(schedule, duration)
    with start(cluster, workload, actions, seed=seed, interval=interval, check=check) as running:
        running.wait(duration)
    return running.result()


def stop_all() -> list[Result]:
    """Stop all experiments of this process, also those without a variable. Return their results."""
    recorders = list(_recorders)
    for recorder in recorders:
        recorder.stop()
    return [recorder.finished.result() for recorder in recorders]


class Run:
    """An experiment that runs in the background. Made by `start`.

    A `with` block stops it at the end. In a notebook, it also stops with a warning if an experiment
    of a later cell takes its variable, as when a cell runs twice.
    """

    def __init__(
        self,
        cluster: Cluster,
        workload: Workload | Sequence[Workload],
        schedule: Action | Iterable[Action],
        *,
        seed: int | None,
        interval: float,
        check: bool = False,
    ) -> None:
        recorder = Recorder(cluster, workload, schedule, seed=seed, interval=interval, check=check)
        _recorders.append(recorder)
        _newest.clear()
        _newest.add(recorder)
        # All references are weak, so that a finished experiment does not keep its cluster running.
        self._recorder = reference = weakref.ref(recorder)
        self._finished = recorder.finished
        self._finished.add_done_callback(lambda _: _forget(reference))
        weakref.finalize(self, _stop_if_replaced, reference, cells.count()).atexit = False
        cells.watch(self)

    def wait(self, timeout: float) -> None:
        """Wait some seconds, or until the experiment ends early."""
        if recorder := self._recorder():
            recorder.wait(timeout)

    def stop(self) -> Result:
        """Stop sending requests, wait for the last answers, and return what happened.

        The faults of the schedule that have a `duration` end too.

        Example:
            >>> result = start(cluster, Workload(concurrency=2)).stop()
        """
        if recorder := self._recorder():
            recorder.stop()
        try:
            result = self._finished.result()
        except KeyboardInterrupt:
            self._abort()
            raise
        for note in result.metadata["notes"]:
            warnings.warn(note, stacklevel=2)
        return result

    def result(self) -> Result:
        """Return what has happened so far.

        Example:
            >>> run = start(cluster, Workload(rate=100))
            >>> len(run.result().operations) <= len(run.stop().operations)
            True
        """
        recorder = self._recorder()
        if recorder is None or (self._finished.done() and not self._finished.exception()):
            return self._finished.result()
        return recorder.result()

    def _abort(self) -> None:
        if recorder := self._recorder():
            recorder.abort(_INTERRUPTED)

    def __enter__(self) -> Run:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is not None:
            self._abort()
        self.stop()

    @property
    def _is_running(self) -> bool:
        recorder = self._recorder()
        return recorder is not None and recorder.is_running

    def _note_if_unnamed(self) -> str:
        return _STILL_RUNS if self._is_running else ""

    def _note_if_interrupted(self, name: str) -> str:
        return f"the experiment runs until {name}.stop()" if self._is_running else ""

    def __repr__(self) -> str:
        recorder = self._recorder()
        requests = recorder.requests if recorder else len(self.result().operations)
        state = "running" if self._is_running else "stopped"
        return f"<paxledger.lab.Run: {state}, {requests:,} requests>"


@atexit.register
def _end_with_program() -> None:
    """Let the threads end first, or the interpreter would end them within a library's C++ code."""
    recorders = list(_recorders)
    for recorder in recorders:
        recorder.abort("the program has ended")
    wait([recorder.finished for recorder in recorders], _EXIT_WAIT_S)


os.register_at_fork(after_in_child=_recorders.clear)  # A child has none of their threads.


def _forget(reference: weakref.ref[Recorder]) -> None:
    if recorder := reference():
        _recorders.remove(recorder)


def _stop_if_replaced(reference: weakref.ref[Recorder], cell: int) -> None:
    """Handle the end of a `Run`. A script or a cell may drop it, for a load in the background."""
    recorder = reference()
    if recorder is None or not recorder.is_running:
        return
    if recorder not in _newest and cell != cells.count():
        recorder.abort(_REPLACED)
        warnings.warn(_REPLACED, stacklevel=3)
    else:
        cells.tell(_STILL_RUNS)
