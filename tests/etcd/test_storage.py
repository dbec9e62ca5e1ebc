"""The storage tests of Kubernetes (k8s.io/apiserver/pkg/storage/testing), each on a new store."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from outside import installed, run

PROGRAM = installed("bin/kubernetes")
CASES = re.findall(r"(?m)^Run\S+", run(PROGRAM))
# It tests the cache of kube-apiserver, and fails against etcd too.
LEFT_OUT = {"RunTestOptionalWatchBookmarksWithCorrectResourceVersion"}


def test_every_function_of_the_suite_is_a_case():
    package = "k8s.io/apiserver/pkg/storage/testing"
    folder = Path(run("go", "list", "-f", "{{.Dir}}", package, cwd=Path(__file__).parent).strip())
    source = "".join(file.read_text() for file in folder.glob("*.go"))
    functions = set(re.findall(r"(?m)^func (Run(?!Benchmark)\w+)", source))
    assert {case.split("-")[0] for case in CASES} == functions
    assert len(functions - LEFT_OUT) >= 50


@pytest.mark.parametrize("case", [case for case in CASES if case not in LEFT_OUT])
def test_storage(make_store, case):
    flags = ["--watch-progress-notify-interval", "1s"] if case.endswith("-progress") else []
    store = make_store(*flags)
    output = run(PROGRAM, "-test.v", "-endpoints", store.addresses, "-case", case, timeout=240)
    assert "--- PASS: TestStorage (" in output
