"""Refuses input that is far above its limit, before anything copies it.

The C++ client knows the exact limits, but judges a request only once that is encoded. So Python
refuses what is so large that a copy could exhaust the memory, and leaves the rest to that client.
"""

from __future__ import annotations

from paxledger.errors import TooLarge

# Both limits must match cpp/core/kv/commands/layout.hpp.
KEY_BYTES_MAX = 4096
VALUE_BYTES_MAX = 2 << 20
MESSAGE_BYTES_MAX = 64 << 20  # as in cpp/core/kv/topics/large_messages.hpp
# Python copies a key, or the values of one request, only up to these sizes.
COPIED_KEY_BYTES_MAX = 16 * KEY_BYTES_MAX
COPIED_BYTES_MAX = 2 * VALUE_BYTES_MAX


def least_bytes(data: object) -> int:
    """Return how many bytes a text or a buffer takes at least; 0 for any other object."""
    if isinstance(data, (bytes, str, bytearray)):
        return len(data)
    return data.nbytes if isinstance(data, memoryview) else 0


def too_large(what: str, size: int, limit: int = VALUE_BYTES_MAX) -> TooLarge:
    """Return the error for input of at least `size` bytes."""
    return TooLarge(f"{what} has at least {size} bytes; at most {limit} are allowed")


class Budget:
    """Counts the bytes that one transaction has collected."""

    def __init__(self) -> None:
        self._total = 0

    def spend(self, size: int) -> None:
        """Count a further part. Raises TooLarge."""
        self._total += size
        if self._total > COPIED_BYTES_MAX:
            raise too_large("the transaction", self._total)
