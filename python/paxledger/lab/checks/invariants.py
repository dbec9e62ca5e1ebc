"""Gives each run of `shrink` the invariants as they were before the first run.

An invariant may remember what it has seen, for example in a global set. With that memory it would
blame the next run for the writes of the last one. So the invariants are pickled before their first
call, with the variables that they use.

A copy shares classes and modules with its original, and some invariants cannot be pickled. To
notice memory that is kept there, the first revisions of the first run are judged once more.
"""

from __future__ import annotations

import contextlib
import io
import pickle
from collections.abc import Callable
from dataclasses import replace
from types import ModuleType
from typing import Any

from paxledger.lab.checks.oracle import Opening
from paxledger.lab.checks.roles import module_of, pickle_by_value
from paxledger.lab.checks.setup import Setup


class SavedInvariants:
    """The invariants of a setup, as they are at present."""

    def __init__(self, setup: Setup) -> None:
        self._originals = setup.always, setup.at_end
        self._shared: dict[int, Any] = {}
        self._pickled: bytes | None = None
        modules = {module_of(each) for each in self._originals}
        with contextlib.suppress(Exception):  # For example, an invariant uses a connection.
            self._pickled = pickle_by_value(self._originals, modules, self._share)

    def restored(self, setup: Setup) -> Setup:
        """Return a setup with new copies of them."""
        always, at_end = self._copies()
        return replace(setup, always=always, at_end=at_end)

    def require_no_memory(self, opening: Opening) -> None:
        """Raise ValueError if a copy of `always` refuses revisions that the original accepted."""
        always, _ = self._copies()
        if always is not None and (complaint := opening.complaint_of(always)):
            raise ValueError(
                "cannot shrink: `always` now refuses a revision that it has accepted, so it would "
                "blame correct runs. Keep what it remembers in variables of its own module, and "
                f"use only objects that can be pickled\n{complaint}"
            )

    def _share(self, value: Any) -> int | None:
        """To load a copy of a class in this process would overwrite the original's attributes."""
        if not isinstance(value, (type, ModuleType)):
            return None
        self._shared[id(value)] = value
        return id(value)

    def _copies(self) -> tuple[Callable[..., Any] | None, Callable[..., Any] | None]:
        shared = self._shared

        class Unpickler(pickle.Unpickler):
            def persistent_load(self, number: Any) -> Any:
                return shared[number]

        if self._pickled is not None:
            with contextlib.suppress(Exception):  # Loading runs code of the user's classes.
                always, at_end = Unpickler(io.BytesIO(self._pickled)).load()
                return always, at_end
        return self._originals
