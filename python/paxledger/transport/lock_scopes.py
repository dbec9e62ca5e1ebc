"""The `with` blocks of locks around the running code. They guard the writes of their client.

A context variable holds them. So a scope covers its thread or greenlet, or its task and the tasks
that this starts. Those keep their copy of the variable, which is why a scope can also be ended.
"""

from __future__ import annotations

from contextvars import ContextVar

from paxledger import _core

# The first fields of a `Claim`, as the C++ client takes them.
RawGuard = tuple[bytes, int, int, bytes]

_scopes: ContextVar[tuple[LockScope, ...]] = ContextVar("paxledger locks", default=())
current_scopes = _scopes.get


class LockScope:
    """The block of one lock. It begins when it is created."""

    def __init__(self, core: _core.Client, hold: _core.Hold, guard: RawGuard) -> None:
        self._core = core
        self._hold = hold
        self._guard = guard
        self._has_ended = False
        _scopes.set((*_open_scopes(), self))

    def end(self) -> None:
        """Stop guarding, also in the tasks that have inherited this scope."""
        self._has_ended = True
        _scopes.set(_open_scopes())


def _open_scopes() -> tuple[LockScope, ...]:
    return tuple(each for each in current_scopes() if not each._has_ended and not each._hold.forked)


def guards_in_scope(core: _core.Client) -> list[RawGuard]:
    """Return the guards of this client's locks around the running code, the outermost first."""
    if not current_scopes():
        return []
    return [each._guard for each in _open_scopes() if each._core is core]
