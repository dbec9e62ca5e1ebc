"""`fault partition` cuts the links between groups, as `Cluster.partition` does."""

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
