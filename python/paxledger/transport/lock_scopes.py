"""The locks that the running code has acquired. They guard the writes of their client.

A context variable holds them. So a scope covers its thread or greenlet, or its task and the tasks
that this starts. Those keep their copy of the variable, which is why a scope can also be ended.
"""

from __future__ import annotations

import weakref
from contextvars import ContextVar
from typing import Any

from paxledger import _core

# The fields of a `Claim`, and for a message its hold, as the C++ client takes them.
# The last field is a Hold or None. The generated types do not show that a pointer may be None.
RawGuard = tuple[bytes, int, int, int, Any]

_scopes: ContextVar[tuple[LockScope, ...]] = ContextVar("paxledger locks", default=())
current_scopes = _scopes.get


class LockScope:
    """The code that one lock guards, from its acquisition to its release.

    Attributes:
        is_block: Whether a `with` block will end it.
    """

    def __init__(self, core: _core.Client, name: bytes) -> None:
        self.is_block = False
        self._core = weakref.ref(core)  # A lock that is never released must not keep its client.
        self._name = name
        self._hold: _core.Hold | None = None
        self._guard: RawGuard | None = None
        self._has_ended = False

    @property
    def is_guarding(self) -> bool:
        """Whether its lock was acquired. It may have been lost since."""
        return self._guard is not None

    def enter(self) -> None:
        """Include the running thread or task, and the tasks that it starts from now on."""
        if self not in current_scopes():
            _scopes.set((*_open_scopes(), self))

    def begin_guarding(self, hold: _core.Hold, guard: RawGuard) -> None:
        """Guard the writes with a lock that was just acquired.

        It replaces a lost lock of the same name, which a retry loop may never release.
        """
        for other in _open_scopes():
            is_same_lock = other._core() is self._core() and other._name == self._name
            if is_same_lock and other is not self and other.is_guarding and not other.is_block:
                other.end()
        self._hold, self._guard, self._has_ended = hold, guard, False
        self.enter()

    def end(self) -> None:
        """Stop guarding, also in the tasks that have inherited this scope."""
        self._has_ended = True
        _scopes.set(_open_scopes())

    def _is_open(self) -> bool:
        if self._has_ended or (self._hold is not None and self._hold.forked):
            return False
        core = self._core()
        return core is not None and not core.closed


def _open_scopes() -> tuple[LockScope, ...]:
    return tuple(each for each in current_scopes() if each._is_open())


def guards_in_scope(core: _core.Client) -> list[RawGuard]:
    """Return the guards of this client's locks around the running code, the outermost first."""
    if not current_scopes():
        return []
    return [each._guard for each in _open_scopes() if each._core() is core and each._guard]
