"""`fault` takes many links at once, as the methods of `Cluster` do."""

import pytest


@pytest.mark.quick
def test_it_cuts_the_links_between_the_groups(cluster):
    def cut_by(*arguments):
        links = cluster.json("fault", "partition", *arguments)["links"]
        return {(each["from"], each["to"]) for each in links if each["block"]}

    for wrong in (["1,2,3"], ["1", "9"], ["1,", "2"], ["1", "1"]):
        cluster.json("fault", "partition", *wrong, code=2)
    assert cut_by("1", "2", "--one-way") == {(1, 2)}
    assert cut_by("1,3", "3,2") == {(1, 2), (2, 1)}
    assert cut_by("1") == cut_by("1", "2,3") == {(1, 2), (2, 1), (1, 3), (3, 1)}
    cluster.wait_serving(cluster.nodes[1:])
    cluster.json("put", "k", "v", "--endpoint", cluster.node(2).endpoint)
    assert cluster.command("get", "k", "--node", 1, "--timeout", "200ms").returncode in (4, 5)
    cluster.json("fault", "heal")
    assert cluster.json("get", "k", "--node", 1)["value"] == "v"


def test_a_fault_without_a_second_node_takes_all_links_of_the_first(cluster):
    def links_with(field, value, *arguments):
        links = cluster.json("fault", *arguments)["links"]
        return {(each["from"], each["to"]) for each in links if each[field] == value}

    for wrong in (
        "drop 2 1",
        "drop all",
        "drop all 101%",
        "delay 1 2",
        "delay 1 2 50",
    ):
        cluster.json("fault", *wrong.split(), code=2)
    assert len(links_with("delay_ms", 5, "delay", "leader", "5ms")) == 4
    assert len(links_with("drop", 0.1, "drop", "all", "10%")) == 6
    assert links_with("reorder", 0.5, "reorder", "3", "0.5", "--one-way") == {(3, 1), (3, 2)}
    assert cluster.json("fault", "reconnect", "all", "all")["links"] == []
