"""Options take moments and durations; tests/unit/config has their spellings."""


def test_options_take_moments_and_bare_seconds(make_cluster):
    one = make_cluster(1).start()
    first = one.json("put", "k", "old", "--timeout", 30)["revision"]
    one.json("put", "k", "new", "--ttl", 600)
    assert one.json("get", "k", "--at", first)["value"] == "old"
    assert one.json("get", "k", "--at", "@9999999999")["value"] == "new"
    one.json("get", "k", "--at", "1w ago", code=1)
    assert "the unit is missing" in one.command("fault", "delay", 1, 2, 50).stderr
