"""A provisioner, as a CSI driver has: it makes a disk for each claim, and erases released ones."""

from __future__ import annotations

import contextlib

from control_plane import ControlPlane, repeating

from .watched import Watched

DRIVER = "disks.example.com"
VOLUMES = "/api/v1/persistentvolumes"
POLICIES = {"erased": "Delete", "retained": "Retain"}  # by storage class


class FakeDisks:
    def __init__(self, plane: ControlPlane, stack: contextlib.ExitStack) -> None:
        self._plane = plane
        self._made: set[str] = set()
        self.erased: set[str] = set()  # The names of the volumes whose data is gone.
        for name, policy in POLICIES.items():
            body = {"metadata": {"name": name}, "provisioner": DRIVER, "reclaimPolicy": policy}
            plane.call("POST", "/apis/storage.k8s.io/v1/storageclasses", body)
        self.claims = Watched(plane, "/api/v1/persistentvolumeclaims", stack)
        self._volumes = Watched(plane, VOLUMES, stack)
        stack.enter_context(repeating(self._work, 0.1))

    def _work(self, turn: int) -> None:
        for claim in self.claims.objects():
            if "volumeName" not in claim["spec"] and "deletionTimestamp" not in claim["metadata"]:
                self._provide(claim)
        for volume in self._volumes.objects():
            policy = volume["spec"]["persistentVolumeReclaimPolicy"]
            if (volume["status"].get("phase"), policy) == ("Released", "Delete"):
                self._erase(volume["metadata"])

    def _provide(self, claim: dict) -> None:
        holder = {each: claim["metadata"][each] for each in ("namespace", "name", "uid")}
        name = f"{holder['namespace']}-{holder['uid'][:8]}"
        if name in self._made:
            return
        self._made.add(name)
        spec = {
            "capacity": claim["spec"]["resources"]["requests"],
            "accessModes": claim["spec"]["accessModes"],
            "storageClassName": claim["spec"]["storageClassName"],
            "persistentVolumeReclaimPolicy": POLICIES[claim["spec"]["storageClassName"]],
            "claimRef": {"apiVersion": "v1", "kind": "PersistentVolumeClaim", **holder},
            "csi": {"driver": DRIVER, "volumeHandle": name},
        }
        metadata = {"name": name, "annotations": {"pv.kubernetes.io/provisioned-by": DRIVER}}
        self._plane.call("POST", VOLUMES, {"metadata": metadata, "spec": spec})

    def _erase(self, metadata: dict) -> None:
        # As with a real driver, a change that comes after this look is too late.
        self.erased.add(metadata["name"])
        self._plane.attempt("DELETE", f"{VOLUMES}/{metadata['name']}")
