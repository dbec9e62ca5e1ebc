"""The step in which a queue with failing jobs uses up its budget, and keys reach their limit."""

from __future__ import annotations

import json

from ..checks import expect, expect_same
from ..cluster import MACHINES
from ..drill import Drill

LIMIT = "data_bytes: 1MiB, message_bytes: 1500KiB, "
JOBS_AT_ONCE = 20
FAILING = 100  # They stay below the share of the data at which a group is blocked.


def full_queue(drill: Drill) -> None:
    """Fill a queue with jobs and the data with keys. Work through the jobs while some fail."""
    shell, machine = drill.shell, drill.random.choice(MACHINES)
    drill.backlog.delete_large(drill.model.facts)
    _restart_with(drill, machine, f"s/^limits: {{/&{LIMIT}/")
    shell.run("eventually all_agree_on data_bytes_max")
    shell.run("eventually all_agree_on message_bytes_max")
    shell.run("app topic full --add-group workers --until-acked")
    delayed = json.loads(shell.run("app publish full cancelled --delay 1d"))["revision"]
    count = JOBS_AT_ONCE * int(shell.run(f"until_full publish_jobs {JOBS_AT_ONCE}"))
    expect(count >= 200, f"the queue is full with only {count} jobs")
    drill.cluster.await_status("m1", '"kind":"topic_at_budget"')
    drill.deploy()  # A full topic stops no other write.
    shell.run("until_full put_ballast")
    shell.run(f"send_zeromq {drill.name('full')}")  # The front keeps what finds no room.

    they_die = drill.random.random() < 0.5
    retries = "--max-attempts 1" if they_die else "--backoff 1h"
    shell.run(f"drain_full_queue {count} {FAILING} {retries}")
    expect_same("the jobs that ran", sorted(map(int, drill.take_lines("drained"))), range(count))
    topic = shell.ask("app topic full")
    found = topic["messages"], topic["groups"][0]["dead" if they_die else "delayed"]
    expect(found == (FAILING, FAILING), f"{FAILING} jobs have failed, but the topic is {topic}")

    (listed,) = shell.run("app topic full --delayed").splitlines()
    expect(json.loads(listed)["revision"] == delayed, f"another message is delayed: {listed}")
    shell.run("cancel_first_delayed full")
    purged = json.loads(shell.run("app topic full --purge --yes"))["purged"]
    expect(purged == (0 if they_die else FAILING), f"the purge has deleted {purged} jobs")
    shell.run("app delete --prefix full --topics-and-locks")
    _restart_with(drill, machine, f"s/{LIMIT}//")


def _restart_with(drill: Drill, machine: str, edit: str) -> None:
    drill.shell.run(f"stop {machine} && sed -i '{edit}' {machine}/cluster.yaml")
    drill.cluster.start(machine)
    drill.cluster.settle()
