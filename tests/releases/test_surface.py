"""Every public name of a release still exists."""

import json
from pathlib import Path

import pytest

import surface

RECORDS = sorted(Path(__file__).parent.glob("*/surface.json"))


@pytest.mark.parametrize("record", RECORDS, ids=lambda path: path.parent.name)
def test_nothing_that_a_release_offered_is_gone(record, tmp_path):
    gone = surface.missing(json.loads(record.read_text()), surface.record(tmp_path))
    assert not gone, "\n".join(gone)


def test_additions_pass_and_removals_do_not():
    before = {"python": ["f", "f(a=)", "f requires [a b]"], "routes": ["/livez"]}
    more = {"python": ["f", "f(a=)", "f(c=)", "f requires [a]"], "routes": ["/livez", "/new"]}
    assert surface.missing(before, more) == []
    assert surface.missing(before, {"python": ["f", "f requires [a b c]"]}) == [
        "python: f(a=)",
        "python: f requires [a b]",
        "routes: /livez",
    ]
