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


def with_metadata(entry: tuple[str, str], **fields: Any) -> tuple[str, str]:
    """Adds fields to the metadata of a stored object."""
    document = json.loads(entry[1])
    document["metadata"].update(fields)
    return entry[0], json.dumps(document)


def terminating(entry: tuple[str, str]) -> tuple[str, str]:
    return with_metadata(entry, deletionTimestamp="2026-01-01T00:00:00Z")


def bound_claim(name: str, namespace: str) -> list[tuple[str, str]]:
    """A claim, and its volume of the same name, which is erased when the claim goes."""
    holder = {"namespace": namespace, "name": name}
    holder["uid"] = f"PersistentVolumeClaim-{namespace}-{name}"
    spec = {"persistentVolumeReclaimPolicy": "Delete", "claimRef": holder}
    return [
        stored("PersistentVolumeClaim", name, namespace, spec={"volumeName": name}),
        stored("PersistentVolume", name, spec=spec),
    ]
