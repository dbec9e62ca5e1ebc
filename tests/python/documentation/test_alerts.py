"""The kinds of `attention`, the alerts and the guide to them agree."""

from __future__ import annotations

import re
import subprocess

from cluster import ROOT


def found_in(path: str, pattern: str) -> set:
    text = "".join(file.read_text(encoding="utf-8") for file in ROOT.glob(path))
    found = set(re.findall(pattern, text, re.M))
    assert found, path
    return found


def sections() -> dict[str, str]:
    """The alerts of each section of the guide that has a paragraph of advice, by its heading."""
    section = r"^#### (.+)\n\nAlerts?: (`Paxledger.+)\n\n\w"
    return dict(found_in("docs/guide/troubleshooting.md", section))


def test_each_kind_of_attention_has_an_alert_and_a_paragraph() -> None:
    kinds = found_in("cpp/operations/health/problem_kinds.hpp", r'"(\w+)"')
    assert {heading.strip("`") for heading in sections() if heading.startswith("`")} == kinds


def test_each_alert_has_a_paragraph_and_a_test() -> None:
    alerts = found_in("deploy/prometheus/alerts.yml", r"- alert: (\w+)")
    assert set(re.findall(r"\w+", " ".join(sections().values()))) == alerts
    assert found_in("deploy/prometheus/*_test.yml", r'alertname="(\w+)"') == alerts


def test_the_alerts_that_take_days_fire_when_they_should() -> None:
    rules = ROOT / "deploy/prometheus/alerts_days_test.yml"
    subprocess.run([ROOT / "scripts/internal/promtool", "test", "rules", rules], check=True)
