"""Short names for large frames, so that no pipe, log or record has to hold their bytes."""

import random
import re

_NAME = re.compile(rb"\*(\d+) bytes of [^*]*\*")
_PERIOD = 4099  # a prime, so that no buffer's size is a multiple of it


def name_of_large(size: int, label: bytes) -> bytes:
    return b"*%d bytes of %s*" % (size, label)


def expanded(frame: bytes) -> bytes:
    """Return the large frame that has this name, which it begins with. Others stay as they are."""
    name = _NAME.fullmatch(frame)
    if not name:
        return frame
    size = int(name[1])
    return (frame + random.Random(frame).randbytes(_PERIOD) * (size // _PERIOD + 1))[:size]


def abbreviated(frame: bytes) -> bytes:
    """Undo expanded(). A large frame that has changed gets a name that was never sent."""
    name = _NAME.match(frame)
    if not name:
        return frame
    return name[0] if frame == expanded(name[0]) else b"damaged " + name[0]
