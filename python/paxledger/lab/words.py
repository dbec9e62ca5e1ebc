"""The texts of actions, such as "delay 1 2 50ms".

Each line of `paxledger fault` is such a text, and both have one parser for the faults of links
(cpp/operations/local_cluster/fault_words.hpp). The other actions are calls of a method.
"""

from __future__ import annotations

import math
import re
import shlex
from typing import Any, NamedTuple

from paxledger import _core

# Methods of a cluster that a schedule may call. Those of the first line can be undone.
FAULTS = "kill pause cut partition isolate drop delay duplicate reorder crash".split()
ACTIONS = [*FAULTS, *"stop start restart resume wipe reconnect heal lead".split()]
ACTIONS += ["disk_fault", "clock_fault"]  # Only simulated clusters have these.
CLIENT_FAULTS = ("kill_client", "pause_client", "cut_client", "lose_reply")
# Only `check` has these.
CHECK_FAULTS = ("stall_client", "lose_request", "lose_majority", "lag_follower")
ACTIONS += [*CLIENT_FAULTS, *CHECK_FAULTS]


class Words(NamedTuple):
    """An action as it was typed. An option without a value has an empty one."""

    name: str
    arguments: list[str]
    options: dict[str, str]

    def values(self) -> list[Any]:
        """Return the arguments for the method of this name."""
        return [_value_of(word) for word in self.arguments]

    def keywords(self) -> dict[str, Any]:
        """Return the options for the method of this name.

        Example:
            >>> parse("clock_fault 1 --jump=-1h --rate=50%").keywords()
            {'jump': -3600.0, 'rate': 0.5}
        """
        found = {
            option.replace("-", "_"): _value_of(word) if word else True
            for option, word in self.options.items()
        }
        if self.name == "heal" and "wait" in found:
            found["timeout"] = found.pop("wait")
        return found


def parse(text: str) -> Words:
    """Split an action into its name, its arguments and its options. Raises ValueError.

    Example:
        >>> parse("drop 2 100% --above 1400B")
        Words(name='drop', arguments=['2', '100%'], options={'above': '1400B'})
    """
    words = Words(*_core.sort_fault_words(shlex.split(text)))
    if words.name not in ACTIONS:
        raise ValueError(f"unknown action: {text!r}; use one of {', '.join(ACTIONS)}")
    return words


def _value_of(word: str) -> Any:
    """Return the number that "3", "10%" or "50ms" stands for, and any other word as it is."""
    found = re.fullmatch(r"(-?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)(.*)", word, re.ASCII)
    if found is None:
        return word
    number, unit = found.groups()
    if unit == "%":
        return float(number) * 0.01
    if unit:
        return math.copysign(_core.parse_duration(word.removeprefix("-")), float(number))
    return int(number) if number.removeprefix("-").isdigit() else float(number)
