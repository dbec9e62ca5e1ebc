"""Compares JSON answers with the content that a sample's expected.json names."""

import base64
from typing import Any

Object = dict[str, Any]


def check_includes(found: Any, expected: Any, path: str) -> None:
    """Both are equal, except that objects may have gained members."""
    if isinstance(expected, dict) and isinstance(found, dict):
        for name, value in expected.items():
            check_includes(found.get(name), value, f"{path}.{name}")
    elif isinstance(expected, list) and isinstance(found, list):
        assert len(found) == len(expected), f"{path}: {len(found)} items, expected {len(expected)}"
        for place, value in enumerate(expected):
            check_includes(found[place], value, f"{path}[{place}]")
    else:
        assert found == expected, f"{path}: found {found!r:.200}, expected {expected!r:.200}"


def without(item: Object, *names: str) -> Object:
    return {name: value for name, value in item.items() if name not in names}


def as_bytes(item: Object, name: str) -> bytes:
    return item[name].encode() if name in item else base64.b64decode(item[f"{name}_base64"])
