"""Judges a repair by its outcome: by all objects of the API, before the incident and after.

It knows how Kubernetes' controllers work, and nothing of the planner's rules. It reads a plan only
to learn which objects the user was told about. A difference is a fault unless a controller accounts
for it, or a plan has named the object with a reason. That a plan leaves an object to the
controllers excuses nothing: they must really have made it again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple


class Name(NamedTuple):
    kind: str  # in lower case, without the group
    namespace: str
    name: str

    def __str__(self) -> str:
        return "/".join(filter(None, self))


Objects = dict[Name, dict]

# Controllers make these as they need them, each for the object that controls it.
DEPENDENTS = ("pod", "endpointslice", "replicaset", "controllerrevision")


def name_of(row: dict) -> Name:
    """The name in a row of a plan."""
    return Name(row["kind"].lower().split(".")[0], row.get("namespace") or "", row["name"])


def named_in(plans: Iterable[dict]) -> set[Name]:
    """The objects of which the plans say that they do not go back as they were."""
    rows = []
    for plan in plans:
        rows += [row for row in plan["objects"] if row["action"] in ("left", "blocked")]
        rows += plan.get("missing", [])
        for note in plan.get("notes", []):
            rows += [{**row, "note": note["text"]} for row in note.get("objects", [])]
    return {name_of(row) for row in rows if row.get("note")}


def is_finished(job: dict) -> bool:
    conditions = job["status"].get("conditions", [])
    return any(each["type"] in ("Complete", "Failed") for each in conditions)


def is_hook(document: dict) -> bool:
    return "helm.sh/hook" in document["metadata"].get("annotations", {})


def essence(name: Name, document: dict) -> dict:
    """What a user would miss of an object, by the path of each field."""
    fields = {key: value for key, value in document.items() if key not in ("metadata", "status")}
    for key in ("uid", "labels", "ownerReferences", "finalizers", "deletionTimestamp"):
        fields[key] = document["metadata"].get(key)
    for key, value in document["metadata"].get("annotations", {}).items():
        if not key.startswith("deployment.kubernetes.io/"):
            fields[f"annotations.{key}"] = value
    fields |= {f"spec.{key}": value for key, value in fields.pop("spec", {}).items()}
    fields["phase"] = document.get("status", {}).get("phase")
    if name.kind == "job":
        fields["finished"] = is_finished(document)
    return {path: value for path, value in fields.items() if value is not None}


def controller_of(name: Name, document: dict) -> Name | None:
    """The object for which a controller keeps this one."""
    if name.kind == "endpoints":
        return Name("service", name.namespace, name.name)
    if name.kind == "ipaddress":
        parent = document["spec"]["parentRef"]
        return Name("service", parent["namespace"], parent["name"])
    if name.kind == "apiservice":
        return Name("customresourcedefinition", "", f"backups.{document['spec'].get('group')}")
    if (name.kind, name.name) in (("configmap", "kube-root-ca.crt"), ("serviceaccount", "default")):
        return Name("namespace", "", name.namespace)
    for owner in document["metadata"].get("ownerReferences", []):
        if owner.get("controller") and name.kind in DEPENDENTS:
            return Name(owner["kind"].lower(), name.namespace, owner["name"])
    return None


def dependents_of(controller: Name, kind: str, objects: Objects) -> list[dict]:
    return [
        document
        for name, document in objects.items()
        if name.kind == kind and controller_of(name, document) == controller
    ]


def is_work_of_a_controller(name: Name, before: Objects, after: Objects) -> bool:
    if name in before and name in after and is_hook(before[name]) and is_hook(after[name]):
        return True  # Helm makes it anew for each run.
    controller = controller_of(name, after.get(name) or before[name])
    if controller is None:
        return False
    if name in after:
        return controller in after
    if controller not in after:
        return True  # The loss of the controller is judged instead.
    if name.kind == "pod" and controller.kind != "job":
        return True  # `unfinished_work` counts them.
    # These have random names. An old ReplicaSet, or the Pod of a finished Job, has no successor.
    has_random_name = name.kind in ("pod", "endpointslice", "ipaddress")
    return has_random_name and bool(dependents_of(controller, name.kind, after))


def differences(before: Objects, after: Objects) -> dict[Name, str]:
    """All that differs, and that no controller accounts for."""
    found = {}
    for name in sorted(before.keys() | after.keys()):
        if name not in after:
            difference = "is missing"
        elif name not in before:
            difference = "is new"
        else:
            old, new = essence(name, before[name]), essence(name, after[name])
            difference = "; ".join(
                f"has {path} {new.get(path)!s:.300}, not {old.get(path)!s:.300}"
                for path in sorted(old.keys() | new.keys())
                if old.get(path) != new.get(path)
            )
        if difference and not is_work_of_a_controller(name, before, after):
            found[name] = difference
    return found


def unfinished_work(objects: Objects) -> Iterator[str]:
    """What the controllers have yet to do. Objects are only compared when there is none."""
    for name, document in objects.items():
        spec, status = document.get("spec", {}), document.get("status", {})
        controller = controller_of(name, document)
        if "deletionTimestamp" in document["metadata"]:
            yield f"{name} is being deleted"
        elif controller and controller not in objects and name.kind != "apiservice":
            yield f"{name} has lost {controller}"
        elif name.kind in ("deployment", "statefulset"):
            yield from _unfinished_rollout(name, document, objects)
        elif name.kind == "persistentvolumeclaim" and status.get("phase") != "Bound":
            yield f"{name} is {status.get('phase')}"
        elif name.kind == "persistentvolume":
            yield from _unfinished_volume(name, document, objects)
        elif name.kind == "service" and "selector" in spec:
            for kind in ("endpoints", "endpointslice", "ipaddress"):
                if not dependents_of(name, kind, objects):
                    yield f"{name} has no {kind}"
        elif name.kind == "job":
            yield from _unfinished_job(name, document, objects)
        elif name.kind == "horizontalpodautoscaler":
            target = objects.get(Name("deployment", name.namespace, spec["scaleTargetRef"]["name"]))
            if target and target["spec"]["replicas"] < spec["minReplicas"]:
                yield f"{name} has not scaled"


def _unfinished_rollout(name: Name, workload: dict, objects: Objects) -> Iterator[str]:
    spec = workload["spec"]
    images = [
        pod["spec"]["containers"][0]["image"]
        for each, pod in objects.items()
        if (each.kind, each.namespace) == ("pod", name.namespace)
        and spec["selector"]["matchLabels"].items() <= pod["metadata"].get("labels", {}).items()
    ]
    if images != [spec["template"]["spec"]["containers"][0]["image"]] * spec["replicas"]:
        yield f"{name} wants {spec['replicas']} Pods of its template, and has {images}"
    if workload["status"].get("observedGeneration") != workload["metadata"]["generation"]:
        yield f"{name} has not been seen by its controller"


def _unfinished_volume(name: Name, volume: dict, objects: Objects) -> Iterator[str]:
    holder = volume["spec"]["claimRef"]
    claim = objects.get(Name("persistentvolumeclaim", holder["namespace"], holder["name"]))
    is_claimed = claim and claim["metadata"]["uid"] == holder.get("uid")
    if volume["status"].get("phase") != ("Bound" if is_claimed else "Released"):
        yield f"{name} is {volume['status'].get('phase')}"
    elif not is_claimed and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete":
        yield f"{name} is being erased"


def _unfinished_job(name: Name, job: dict, objects: Objects) -> Iterator[str]:
    if not is_finished(job):
        if not any(
            pod["status"]["phase"] == "Running" for pod in dependents_of(name, "pod", objects)
        ):
            yield f"{name} neither runs nor has finished"
    elif job["spec"].get("ttlSecondsAfterFinished") == 0:
        yield f"{name} has not expired"
