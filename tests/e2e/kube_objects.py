"""Keys and values as kube-apiserver stores them in JSON, for tests that run without it."""

from __future__ import annotations

import json
from typing import Any


def stored(
    kind: str, name: str, namespace: str = "", prefix: str = "/registry", **fields: Any
) -> tuple[str, str]:
    """The key and the value of an object whose folder is its plural."""
    metadata = {"name": name, "uid": f"{kind}-{namespace}-{name}"}
    if namespace:
        metadata["namespace"] = namespace
    version = "apps/v1" if kind == "Deployment" else "v1"
    key = "/".join(filter(None, [prefix, f"{kind.lower()}s", namespace, name]))
    return key, json.dumps({"apiVersion": version, "kind": kind, "metadata": metadata, **fields})
