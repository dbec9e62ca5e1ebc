"""A control plane with a node and disks, on which several incidents are played at once.

Each incident has a tag, such as `x7`, in the names of its namespaces and of its objects outside
namespaces. It sees its own objects and all that have no tag, but not those of other incidents.
"""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from control_plane import ON_ETCD, ControlPlane

from .fake_disks import FakeDisks
from .fake_node import CONTROLLER_FLAGS, FakeNode
from .judge import Name, Objects

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def tag_of(text: str) -> str | None:
    found = re.search(r"\b(x\w+)-(?:shop|other|blog)\b", text)
    return found and found[1]


class Site:
    def __init__(
        self,
        folder: Path,
        stack: contextlib.ExitStack,
        encrypted: Sequence[str],
        on_etcd: bool = ON_ETCD,
    ) -> None:
        flags = (
            *CONTROLLER_FLAGS,
            "--leader-elect=false",
            "--horizontal-pod-autoscaler-sync-period=3s",
            # The incidents would otherwise queue for the controllers' 20 requests per second.
            *("--kube-api-qps=200", "--kube-api-burst=400"),
        )
        self.plane = ControlPlane(folder, stack, *flags, encrypted=encrypted, on_etcd=on_etcd)
        self.plane.add_steady_client(stack)
        self.disks = FakeDisks(self.plane, stack)
        self.node = FakeNode(self.plane, self.disks.claims, stack)
        self._built_in = dict(self._discover())

    def _discover(self) -> Iterator[tuple[str, str]]:
        """The path and the kind of all that the API stores, except events and leases."""
        groups = self.plane.call("GET", "/apis")["groups"]
        versions = [f"/apis/{each['preferredVersion']['groupVersion']}" for each in groups]
        for version in ("/api/v1", *versions):
            for each in self.plane.call("GET", version)["resources"]:
                if "watch" in each["verbs"] and each["name"] not in ("events", "leases"):
                    yield f"{version}/{each['name']}", each["kind"]

    def objects(self, tag: str) -> Objects:
        """All objects that the incident with this tag sees."""
        paths = dict(self._built_in)
        for definition in self.plane.call("GET", DEFINITIONS)["items"]:
            spec = definition["spec"]
            if tag_of(spec["group"]) == tag:
                paths[f"/apis/{spec['group']}/v1/{spec['names']['plural']}"] = spec["names"]["kind"]
        found = {}
        for path, kind in paths.items():
            for document in self.plane.call("GET", path)["items"]:
                metadata = document["metadata"]
                name = Name(kind.lower(), metadata.get("namespace", ""), metadata["name"])
                # An IPAddress is named after its address, so only its content has the tag.
                text = json.dumps(document["spec"]) if name.kind == "ipaddress" else str(name)
                if tag_of(text) in (None, tag):
                    found[name] = document
        return found
