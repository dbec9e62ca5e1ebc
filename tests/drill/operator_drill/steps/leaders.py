"""Steps that move the lead, by a command or because large packets are lost."""

from __future__ import annotations

import json

from ..checks import expect
from ..cluster import MACHINES, others
from ..drill import Drill

LOSS = "100% --above 1400B"


def lead(drill: Drill) -> None:
    """Give the lead to each node in turn, and try to give it to one that is down."""
    shell, cluster = drill.shell, drill.cluster
    first, second, third = drill.random.sample(MACHINES, 3)
    with drill.traffic():
        for machine in first, second, third:
            _give_lead(drill, machine, typed_on=drill.random.choice(MACHINES))

        shell.run(f"{drill.random.choice(['stop', 'crash'])} {first}")
        cluster.await_warning("down", first)
        _expect_refusal(drill, f"on {second} member lead {cluster.nodes[first]}", "down")
        _expect_refusal(drill, f"on {second} member lead 99", "unknown")
        _expect_refusal(drill, f"app member lead {cluster.nodes[second]}", "admin")
        _give_lead(drill, second, typed_on=third)

        cluster.start(first)
        cluster.settle()


def lose_large(drill: Drill) -> None:
    """Lose the large packets of one node, which often leads. The others must take writes."""
    cluster, machine = drill.cluster, drill.random.choice(MACHINES)
    node, helper = cluster.nodes[machine], others(machine)[0]
    with drill.traffic():
        _give_lead(drill, drill.random.choice([machine, machine, helper]), typed_on=helper)
        drill.shell.run(f"on {machine} fault drop {node} {LOSS}")
        drill.pass_time()
        cluster.await_warning("loses_data", machine)
        expect(_leader(drill) != node, f"node {node} leads, although its large packets are lost")
        _expect_refusal(drill, f"on {helper} member lead {node}", f"node {node}")
        drill.pass_time()

        drill.shell.run(f"on {machine} fault reconnect {node} all")
        cluster.settle()


def lose_all_large(drill: Drill) -> None:
    """Lose large packets on all links. `status` must say that the cluster takes no writes."""
    shell = drill.shell
    shell.run(f"on m1 fault drop all {LOSS}")
    shell.run("launch stuck grow 1")
    shell.run(f"send_zeromq {drill.name('stuck')}")
    drill.cluster.await_status("m1", '"takes_writes":false', '"kind":"loses_data"')
    shell.run("on m1 fault reconnect all all")
    shell.run("finish stuck")


def _leader(drill: Drill) -> int:
    """Return the one node that says that it leads."""
    # `status` fails while something is wrong, but still prints its report.
    status = json.loads(drill.shell.probe("on m1 status -o json").output)
    leaders = [report["node"] for report in status["nodes"] if report.get("role") == "leader"]
    expect(len(leaders) == 1, f"these nodes say that they lead: {leaders}")
    return int(leaders[0])


def _give_lead(drill: Drill, machine: str, typed_on: str) -> None:
    node = drill.cluster.nodes[machine]
    drill.shell.run(f"on {typed_on} member lead {node}")
    expect(_leader(drill) == node, f"`member lead {node}` has succeeded, but another node leads")
    drill.deploy()


def _expect_refusal(drill: Drill, command: str, reason: str) -> None:
    """Check that a `member lead` fails with this word, and changes nothing."""
    before = _leader(drill)
    outcome = drill.shell.attempt(command)
    said = outcome.output + outcome.errors
    expect(outcome.code != 0 and reason in said, f"`{command}` gives {outcome}")
    expect(_leader(drill) == before, f"`{command}` has failed, but has moved the lead")
