"""The fields of JSON answers, and a node's routes and metrics, as facts for `surface.py`."""

import contextlib
import json
import re
import urllib.request
from collections.abc import Iterator, Sequence
from typing import Any

from waiting import scaled

Facts = dict[str, list[str]]

ROUTES = ["/livez", "/readyz", "/status", "/metrics"]
DEPENDS_ON_TRAFFIC = ("sent", "replies", "dropped", "malformed", "excuses")


def fields(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, dict):
        for key, inner in value.items():
            yield f"{path}.{key}"
            if key not in DEPENDS_ON_TRAFFIC:
                yield from fields(inner, f"{path}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, f"{path}[]")


def fetch(address: str, routes: Sequence[str]) -> dict[str, str]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    pages = {}
    for route in routes:
        url = f"http://{address}{route}"
        with contextlib.suppress(OSError), opener.open(url, timeout=scaled(10)) as answer:
            pages[route] = answer.read().decode()
    return pages


def metric_types(page: str) -> list[str]:
    return re.findall(r"^# TYPE (\w+ \w+)", page, re.M)


def http_facts(address: str) -> Facts:
    pages = fetch(address, ROUTES)
    metrics = pages.get("/metrics", "")
    labels = re.findall(r"^(\w+)\{(.*)\}", metrics, re.M)
    return {
        "routes": list(pages),
        "status": list(fields(json.loads(pages.get("/status", "{}")), "status")),
        "metrics": metric_types(metrics)
        + [f"{name}{{{key}}}" for name, text in labels for key in re.findall(r'(\w+)="', text)],
    }
