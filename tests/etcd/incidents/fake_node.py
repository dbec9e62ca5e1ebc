"""A scheduler and a kubelet that run nothing: Pods get ready, take time to stop, and finish.

The Pod of a Job succeeds at once, unless the Job is in `slow_jobs`.
"""

from __future__ import annotations

import contextlib
import time

from control_plane import ControlPlane, repeating

from .watched import Watched

STOP_SECONDS = 1
# The node sends no heartbeats, so the controllers must not miss them.
CONTROLLER_FLAGS = ("--node-monitor-grace-period=24h", "--node-startup-grace-period=24h")


class FakeNode:
    def __init__(self, plane: ControlPlane, claims: Watched, stack: contextlib.ExitStack) -> None:
        self._plane, self._claims = plane, claims
        self._stopping_since: dict[str, float] = {}
        self.slow_namespaces: set[str] = set()  # Their Pods do not stop yet.
        self.slow_jobs: set[tuple[str, str]] = set()  # These namespaces and names keep running.
        self.runs: list[tuple[str, str, str]] = []  # The namespace, name and UID of a Job.
        status = {"conditions": [{"type": "Ready", "status": "True"}]}
        plane.call("POST", "/api/v1/nodes", {"metadata": {"name": "node"}, "status": status})
        self._pods = Watched(plane, "/api/v1/pods", stack)
        stack.enter_context(repeating(self._work, 0.1))

    def _work(self, turn: int) -> None:
        for pod in self._pods.objects():
            if "deletionTimestamp" in pod["metadata"]:
                self._stop(pod)
            elif "nodeName" not in pod["spec"]:
                self._schedule(pod)
            elif pod["status"]["phase"] == "Pending":
                self._set_phase(pod, "Running")
            elif pod["status"]["phase"] == "Running":
                self._finish_job(pod)

    def _schedule(self, pod: dict) -> None:
        namespace, name = pod["metadata"]["namespace"], pod["metadata"]["name"]
        usable = {
            claim["metadata"]["name"]
            for claim in self._claims.objects()
            if claim["metadata"]["namespace"] == namespace
            and claim["status"].get("phase") == "Bound"
            and "deletionTimestamp" not in claim["metadata"]
        }
        mounts = [each.get("persistentVolumeClaim") for each in pod["spec"].get("volumes", [])]
        if all(mount["claimName"] in usable for mount in mounts if mount):
            binding = {"metadata": {"name": name}, "target": {"name": "node"}}
            # It is refused if the deletion of the namespace has begun.
            self._plane.request("POST", f"{_path(pod)}/binding", binding)

    def _finish_job(self, pod: dict) -> None:
        for owner in pod["metadata"].get("ownerReferences", []):
            job = (pod["metadata"]["namespace"], owner["name"])
            is_due = owner["kind"] == "Job" and job not in self.slow_jobs
            if is_due and self._set_phase(pod, "Succeeded"):
                self.runs.append((*job, owner["uid"]))

    def _stop(self, pod: dict) -> None:
        metadata = pod["metadata"]
        since = self._stopping_since.setdefault(metadata["uid"], time.monotonic())
        if metadata["namespace"] in self.slow_namespaces or time.monotonic() < since + STOP_SECONDS:
            return
        if pod["status"]["phase"] in ("Pending", "Running"):
            self._set_phase(pod, "Failed")
        elif metadata.get("deletionGracePeriodSeconds"):
            options = {"gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}}
            self._plane.attempt("DELETE", _path(pod), options)

    def _set_phase(self, pod: dict, phase: str) -> bool:
        ready = {"type": "Ready", "status": str(phase == "Running")}
        status = {**pod["status"], "phase": phase, "conditions": [ready]}
        return self._plane.attempt("PUT", f"{_path(pod)}/status", {**pod, "status": status})


def _path(pod: dict) -> str:
    return "/api/v1/namespaces/{namespace}/pods/{name}".format(**pod["metadata"])
