"""Keeps a notebook from leaving clusters and experiments running where its user cannot see them.

When `cluster = Cluster().start()` runs a second time, the first cluster should end as garbage. But
IPython still refers to it from its history of outputs, and from the traceback of an interrupt. So
after each cell, this module looks for objects that have lost their variable, drops those hidden
references, and collects garbage. It never ends anything itself: what the user holds in any other
way runs on, and a note says so.
"""

from __future__ import annotations

import contextlib
import gc
import re
import sys
import traceback
import weakref
from dataclasses import dataclass
from typing import Any, Protocol


class Activity(Protocol):
    """A cluster or an experiment."""

    def _note_if_unnamed(self) -> str:
        """Return what to say if it has lost its variable; nothing if it does not run."""

    def _note_if_interrupted(self, name: str) -> str:
        """Return what an interrupted cell has left in effect, if anything."""


@dataclass
class _Sighting:
    name: str = ""  # the last variable that referred to the object
    is_lost: bool = False
    is_reported: bool = False


_watched: weakref.WeakKeyDictionary[Activity, _Sighting] = weakref.WeakKeyDictionary()
_cells_ended = 0


def _shell() -> Any:
    return getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()


def watch(activity: Activity) -> None:
    """Look after it at the end of each cell. Outside of IPython, this does nothing."""
    if (shell := _shell()) is None:
        return
    _watched[activity] = _Sighting()
    if _after_cell not in shell.events.callbacks["post_run_cell"]:
        shell.events.register("post_run_cell", _after_cell)


def count() -> int:
    """Return how many cells have ended since the first `watch`. Outside of IPython, that is 0."""
    return _cells_ended


def tell(note: str) -> None:
    """Show a note below the cell. Outside of IPython, this does nothing."""
    if _shell() is not None:
        print(f"Note: {note}", file=sys.stderr)


def _after_cell(outcome: Any) -> None:
    global _cells_ended
    _cells_ended += 1
    shell = _shell()
    # An interrupt between two statements of the cell counts as an error before it.
    error = getattr(outcome, "error_in_exec", None) or getattr(outcome, "error_before_exec", None)
    if isinstance(error, KeyboardInterrupt) and _watched:
        _clear_own_frames(error)
    if _release_unnamed(shell):
        gc.collect()
    for activity, seen in list(_watched.items()):
        note = ""
        is_only_output = not seen.name and activity is getattr(outcome, "result", None)
        if (seen.is_lost or is_only_output) and not seen.is_reported:
            seen.is_reported = True
            note = activity._note_if_unnamed()
        elif seen.name and not seen.is_lost and isinstance(error, KeyboardInterrupt):
            note = activity._note_if_interrupted(seen.name)
        if note:
            tell(note)


def _release_unnamed(shell: Any) -> bool:
    """Drop the outputs that keep something without a variable running. Return if there is any."""
    names = {id(value): name for name, value in list(shell.user_ns.items()) if not _is_output(name)}
    has_lost = False
    for activity, seen in list(_watched.items()):
        seen.name = names.get(id(activity), seen.name)
        seen.is_lost = bool(seen.name) and id(activity) not in names
        if seen.is_lost and activity._note_if_unnamed():
            has_lost = True
            _forget_outputs(shell, activity)
    return has_lost


def _is_output(name: object) -> bool:
    return isinstance(name, int) or re.fullmatch(r"_{1,3}|_\d+", str(name)) is not None


def _forget_outputs(shell: Any, activity: Activity) -> None:
    # A cell such as `cluster.kill(1)` has a fault as its output, which refers to its cluster.
    unwanted = {id(each) for each in (activity, *getattr(activity, "_fault_history", ()))}
    history = shell.user_ns.get("_oh", {})
    for outputs in (shell.user_ns, shell.user_ns_hidden, history, vars(shell.displayhook)):
        for name, value in list(outputs.items()):
            if id(value) in unwanted and _is_output(name):
                outputs[name] = None


def _clear_own_frames(error: BaseException | None) -> None:
    """Clear this package's variables in a traceback. Those of the user stay for the debugger."""
    while error is not None:
        for frame, _ in traceback.walk_tb(error.__traceback__):
            if frame.f_globals.get("__name__", "").startswith("paxledger."):
                with contextlib.suppress(RuntimeError):  # The frame still runs.
                    frame.clear()
                len(frame.f_locals)  # Before Python 3.13, this updates a copy of the variables.
        error = error.__context__
