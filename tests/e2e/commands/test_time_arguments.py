"""Options take moments and durations; tests/unit/config has their spellings."""

import json
import re
import sys

import pytest

from typed_input import shell


@pytest.mark.quick
def test_options_take_moments_and_bare_seconds(make_cluster):
    one = make_cluster(1).start()
    first = one.json("put", "k", "old", "--timeout", 30)["revision"]
    one.json("put", "k", "new", "--ttl", 600)
    assert one.json("get", "k", "--at", first)["value"] == "old"
    assert one.json("get", "k", "--at", "@9999999999")["value"] == "new"
    one.json("get", "k", "--at", "1w ago", code=1)
    assert "the unit is missing" in one.command("fault", "delay", 1, 2, 50).stderr


@pytest.mark.parametrize(
    ("text", "offset"),
    [
        ("2026-02-01 12:00:01", "-05:00"),
        ("2026-07-01", "-04:00"),
        ("Feb 1 2026 1:30 PM", "-05:00"),
        ("yesterday 14:00", ":00"),
    ],
)
def test_a_time_without_a_zone_is_refused_with_both_spellings(tmp_path, text, offset):
    def in_new_york(line, code=0):
        return shell(tmp_path, f"TZ=EST5EDT,M3.2.0,M11.1.0 {line}", code)

    said = in_new_york(f"paxledger undo --prefix k --since '{text}' --yes", 2).stderr
    local, utc = re.search(r'Write "(.*)" for local time, or "(.*)"', said).groups()
    assert local.endswith(offset) and utc.endswith(" UTC")
    program = "import sys; from paxledger import _core; print(_core.parse_time(sys.argv[1]))"
    parse = f"{sys.executable} -c '{program}'"
    assert "it has no zone" in in_new_york(f"{parse} '{text}'", 1).stderr
    assert in_new_york(f"{parse} '{local}'").stdout != in_new_york(f"{parse} '{utc}'").stdout


def test_since_until_prefix_and_limit_mean_the_same_everywhere(make_cluster):
    one = make_cluster(1, with_keys=True).start()
    puts = [one.json("put", f"k/{i}", i) for i in range(4)]
    one.json("put", "other", "")
    changes = one.json("history", "--prefix", "k/", "--since", "1h")["changes"][::-1]
    assert [each["revision"] for each in changes] == [each["revision"] for each in puts]
    backup = one.root / "backup"
    one.json("backup", backup, "--history")

    def column(member, *arguments):
        done = one.command(*arguments, "-o", "jsonl")
        assert done.returncode == 0, done.stderr
        return sorted(json.loads(line)[member] for line in done.stdout.splitlines())

    for kind in ("revision", "time"):
        since = ("--since", changes[0][kind])
        span = (*since, "--until", changes[2][kind])
        for source in ([], ["--verify"], ["--backup", backup]):
            for command in ("history", "diff"):
                assert column("key", command, "--prefix", "k/", *span, *source) == ["k/1", "k/2"]
        assert column("key", "watch", "--prefix", "k/", *since, "--limit", 2) == ["k/1", "k/2"]
        assert column("key", "history", "--prefix", "k/", *span, "--limit", 1) == ["k/2"]
        heights = list(range(puts[0]["height"] + 1, puts[2]["height"] + 1))
        assert column("height", "log", *span) == heights
        assert column("height", "log", *span, "--limit", 1) == heights[-1:]
    assert column("height", "log", "--until", "1h") == []
    assert column("height", "log", "--since", "@9999999999") == []
    assert column("key", "history", "k/0", "--since", "now") == []
    assert column("key", "scan", "--prefix", "k/", "--limit", 1) == ["k/0"]
    for name in "ab":
        one.json("lease", "grant", "1h")
        one.json("publish", name, "message")
    assert len(column("lease", "lease", "list", "--limit", 1)) == 1
    assert [each["name"] for each in one.json("topic", "--limit", 1)["topics"]] == ["a"]
    refused = one.command("prune", "--before", "1ms", "--yes")
    assert refused.returncode == 2 and '"1ms ago"' in refused.stderr


@pytest.mark.parametrize("zone", ["UTC0", "CET-1CEST,M3.5.0,M10.5.0/3", "IST-5:30", "<-03>3"])
def test_what_date_prints_is_a_time_in_any_zone(tmp_path, zone):
    program = (
        "import sys; from paxledger import _core as c; print(*map(c.parse_time, sys.argv[1:]))"
    )
    for second in (1_770_000_000, 1_783_000_000):
        forms = ("", "-u", "-R", "-Iseconds", "--rfc-3339=seconds")
        times = " ".join(f'"$(date {form} -d @{second})"' for form in forms)
        line = f"export LC_ALL=C TZ='{zone}'; {sys.executable} -c '{program}' {times}"
        assert shell(tmp_path, line).stdout.split() == [f"{second}999999"] * len(forms)
