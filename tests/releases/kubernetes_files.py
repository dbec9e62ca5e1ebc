"""Objects of Kubernetes, on which `surface.py` runs the commands of `paxledger kube`."""

import json
from pathlib import Path
from typing import Any

Entries = dict[str, str]  # values by their keys

OF_RELEASE = {"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "shop"}


def stored(kind: str, name: str, namespace: str = "shop", spec: Any = None, **more: Any) -> Entries:
    metadata = {"name": name, "uid": name, **more} | ({"namespace": namespace} if namespace else {})
    value = {"apiVersion": "v1", "kind": kind, "metadata": metadata}
    if spec:
        value["spec"] = spec
    key = "/".join(filter(None, ["/registry", f"{kind.lower()}s", namespace, name]))
    return {key: json.dumps(value)}


def helm_record(number: int, status: str) -> Entries:
    return stored("Secret", f"sh.helm.release.v1.web.v{number}", labels={"status": status})


def claim(**more: Any) -> Entries:
    return stored("PersistentVolumeClaim", "data", spec={"volumeName": "data"}, **more)


def volume() -> Entries:
    bound_to = {"namespace": "shop", "name": "data", "uid": "data"}
    spec = {"persistentVolumeReclaimPolicy": "Delete", "claimRef": bound_to}
    return stored("PersistentVolume", "data", "", spec)


SHOP = stored("Namespace", "shop", "") | stored("ConfigMap", "settings")
# A namespace, a release of Helm with a disk, its upgrade, and the deletion of its claim.
FILES = {
    "objects.jsonl": SHOP,
    "helm.jsonl": {
        **stored("Namespace", "kube-system", ""),
        **stored("ConfigMap", "web", annotations=OF_RELEASE),
        **stored("ClusterRole", "web", "", annotations=OF_RELEASE),
        **claim(),
        **volume(),
        **helm_record(1, "deployed"),
    },
    "upgrade.jsonl": helm_record(1, "superseded") | helm_record(2, "deployed"),
    "terminating.jsonl": claim(deletionTimestamp="2026-01-01T00:00:00Z"),
}


def write(folder: Path) -> None:
    """Writes the files for `paxledger import`."""
    for name, entries in FILES.items():
        lines = (json.dumps({"key": key, "value": value}) for key, value in entries.items())
        (folder / name).write_text("\n".join(lines) + "\n")
