"""The names in `deploy/`, as facts for `surface.py`."""

import json
import os
import re
from collections.abc import Iterator
from typing import Any

import yaml

from cluster import ROOT

DEPLOY = ROOT / "deploy"
# Kubernetes refuses a change of these fields, so an upgrade would fail.
FIXED_FIELDS = "selector serviceName podManagementPolicy ordinals volumeClaimTemplates".split()


def schema_facts(schema: dict[str, Any], root: dict[str, Any], path: str) -> Iterator[str]:
    while "$ref" in schema:
        schema = root["definitions"][schema["$ref"].rpartition("/")[2]]
    yield from (f"{path} takes {json.dumps(choice)}" for choice in schema.get("enum", []))
    members = dict(schema.get("properties", {}))
    if isinstance(schema.get("additionalProperties"), dict):
        members["*"] = schema["additionalProperties"]
    for name, member in members.items():
        yield f"{path}.{name}"
        yield from schema_facts(member, root, f"{path}.{name}")


def chart_facts() -> Iterator[str]:
    chart = DEPLOY / "helm/paxledger"
    schema = json.loads((chart / "values.schema.json").read_text())
    yield from schema_facts(schema, schema, "the chart's value ")
    values = yaml.safe_load((chart / "values.yaml").read_text())
    for name in ("size", "storage", "found"):
        yield f"the chart's {name} defaults to {json.dumps(values[name])}"


def manifest_facts() -> Iterator[str]:
    for file in DEPLOY.glob("kube*.yaml"):
        for each in filter(None, yaml.safe_load_all(file.read_text())):
            name, spec = f"{each['kind']} {each['metadata']['name']}", each.get("spec", {})
            yield f"{file.name} has {name}"
            if each["kind"] in ("StatefulSet", "Deployment"):
                for field in spec.keys() & FIXED_FIELDS:
                    yield f"{name} has the {field} {json.dumps(spec[field], sort_keys=True)}"
            if each["kind"] == "Service":
                yield from (f"{name} has the port {port['port']}" for port in spec["ports"])


def compose_facts() -> Iterator[str]:
    text = (DEPLOY / "compose.yaml").read_text()
    compose = yaml.safe_load(text)
    yield from (f"Compose's volume {compose['name']}_{name}" for name in compose["volumes"])
    for name, default in re.findall(r"\$\{(PAXLEDGER_\w+):-(.*?)\}", text):
        yield f"Compose's variable {name} defaults to {default}"
    for name, service in compose["services"].items():
        yield f"Compose's service {name}"
        yield from (f"Compose's profile {profile}" for profile in service.get("profiles", []))


def systemd_facts() -> Iterator[str]:
    for file in DEPLOY.glob("systemd/*"):
        yield f"systemd's {file.name}"
        for line in re.findall(r"^Environment=(.*)", file.read_text(), re.M):
            yield from (f"systemd's {file.name} has {setting}" for setting in line.split())


def facts() -> Iterator[str]:
    yield from chart_facts()
    yield from manifest_facts()
    yield from compose_facts()
    yield from systemd_facts()
    alerts = (DEPLOY / "prometheus/alerts.yml").read_text()
    yield from (f"the alert {name}" for name in re.findall(r"alert: (\w+)", alerts))
    for file in [*DEPLOY.iterdir(), *DEPLOY.glob("compose/compose-re*")]:
        if file.is_file() and os.access(file, os.X_OK):
            yield f"the script {file.name}"
