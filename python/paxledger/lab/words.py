"""The texts of actions, such as "delay 1 2 50ms".

Each line of `paxledger fault` is such a text, with the same meaning.
"""

from __future__ import annotations

import shlex
from typing import Any

from paxledger.cluster.faults import parse_amount, parse_size
from paxledger.errors import BadRequest

# Methods of a cluster that a schedule may call. Those of the first line can be undone.
FAULTS = "kill pause cut partition isolate drop delay duplicate reorder crash".split()
ACTIONS = [*FAULTS, *"stop start restart resume wipe reconnect heal lead".split()]
ACTIONS += ["disk_fault", "clock_fault"]  # Only simulated clusters have these.
CLIENT_FAULTS = ("kill_client", "pause_client", "cut_client", "lose_reply")
# Only `check` has these.
CHECK_FAULTS = ("stall_client", "lose_request", "lose_majority", "lag_follower")
ACTIONS += [*CLIENT_FAULTS, *CHECK_FAULTS]
_OPTIONS_WITH_VALUE = ("above", "jitter", "wait")


def parse(text: str) -> tuple[str, list[Any], dict[str, Any]]:
    """Split an action into the name of a method, its arguments and its options.

    Example:
        >>> parse("delay 1 2 50ms --jitter=5ms --one-way")
        ('delay', [1, 2, 0.05], {'jitter': 0.005, 'one_way': True})
        >>> parse("drop 2 100% --above 1400B")
        ('drop', [2, 1.0], {'above': 1400})
        >>> parse("partition 1 leader | 3 4 5") == parse("partition 1,leader 3,4,5")
        True
    """
    name, words, texts = _split(text)
    options = {key.replace("-", "_"): _option_value(key, each) for key, each in texts.items()}
    if name == "heal" and "wait" in options:
        options["timeout"] = options.pop("wait")
    if name == "partition":
        return name, _groups_of(words), options
    is_of_clients = name in CLIENT_FAULTS + CHECK_FAULTS
    return name, [word if is_of_clients else parse_amount(word) for word in words], options


def _split(text: str) -> tuple[str, list[str], dict[str, str]]:
    """Return the name of an action, its arguments and its options, as they were typed."""
    name, *words = shlex.split(text) or [""]
    if name not in ACTIONS:
        raise ValueError(f"unknown action: {text!r}; use one of {', '.join(ACTIONS)}")
    arguments = []
    options = {}
    while words:
        word = words.pop(0)
        if not word.startswith("--"):
            arguments.append(word)
            continue
        option, _, value = word[2:].partition("=")
        takes_value = option in _OPTIONS_WITH_VALUE or (name, option) == ("isolate", "one-way")
        if takes_value and not value and words:
            value = words.pop(0)
        if takes_value and not value:
            raise ValueError(f"--{option} needs a value")
        options[option] = value
    return name, arguments, options


def _groups_of(words: list[str]) -> list[list[Any]]:
    """Return the groups of a partition. Without a bar or a comma, all words are one group."""
    line = " ".join(words)
    groups = words if "," in line and "|" not in line else line.split("|")
    names = [group.replace(",", " ").split() for group in groups]
    return [list(map(parse_amount, group)) for group in names if group]


def _option_value(name: str, text: str) -> Any:
    if name != "above":
        return parse_amount(text) if text else True
    try:
        return parse_size(text)
    except BadRequest as error:
        raise ValueError(f"--above: {error}") from None


def is_plain_partition(text: str) -> bool:
    """Return whether it is a partition of several words, with neither a bar nor a comma."""
    name, words, _ = _split(text)
    return name == "partition" and len(words) > 1 and {",", "|"}.isdisjoint("".join(words))


def check_amounts(text: str) -> None:
    """Raise ValueError for an amount that may not be read as it was meant.

    Example:
        >>> check_amounts("delay 1 2 50")
        Traceback (most recent call last):
        ValueError: 'delay 1 2 50': the time 50 needs a unit, as in 50ms
    """
    name, words, options = _split(text)
    if name == "delay":
        for word in (*words[-1:], options.get("jitter", "0")):
            if parse_amount(word) and not word[-1].isalpha():
                raise ValueError(f"{text!r}: the time {word} needs a unit, as in 50ms")
    elif name in ("drop", "duplicate", "reorder") and words and words[-1][-1:].isalpha():
        raise ValueError(f"{text!r}: {words[-1]} is not a probability; write one such as 10%")
