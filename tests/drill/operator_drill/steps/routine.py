"""Steps of an ordinary day: verify, undo, prune, and replace credentials."""

from __future__ import annotations

import json

from ..checks import expect, files_with
from ..cluster import MACHINES, others
from ..drill import AS_ROOT, USERS, Drill, etcd_request
from ..intruders import expect_locked
from ..model import Change, Moment


def verify(drill: Drill) -> None:
    """Verify a healthy cluster, and get its history signed by a majority."""
    machine = drill.random.choice(MACHINES)
    oldest = drill.model.moments[0]
    with drill.traffic():
        drill.shell.run(f"on {machine} verify")
        drill.shell.run(f"publish_keys {machine}")
        signed = drill.shell.ask(f"on {machine} diff app/ --since {oldest.word} --verify -o json")
        expect(not signed["dissent"], f"nodes dissent: {signed['dissent']}")


def undo(drill: Drill) -> None:
    """Take app/config/ back to a moment."""
    moment = drill.random.choice(drill.model.moments)
    with drill.traffic():
        reply = drill.shell.run(f"app undo --prefix app/config/ --since {moment.word} --yes")
    then, now = drill.model.data(moment.revision), drill.model.data()
    for key in then | now:
        if key.startswith("app/config/") and then.get(key) != now.get(key):
            change = Change(json.loads(reply)["revision"], key, then.get(key), "app")
            drill.model.changes.append(change)


def prune(drill: Drill) -> None:
    """Prune the history before a moment."""
    drill.mark()
    moment = drill.random.choice(drill.model.moments[1:])
    with drill.traffic():
        first_block = _prune(drill, moment.word)
    note_pruning(drill, moment, first_block)


def erase(drill: Drill) -> None:
    """Store a secret by mistake, delete it, and prune everything."""
    secret = f"secret-{drill.random.getrandbits(96):024x}"
    with drill.traffic():
        drill.write({"app/secret": secret})
        drill.pass_time()
        expect(files_with(drill, [secret]), "the drill cannot find a value that is stored")
        drill.write({"app/secret": None})
        first_block = _prune(drill, "now")
    note_pruning(drill, drill.mark(), first_block)
    drill.erased.append(secret)


def prune_everything(drill: Drill, options: str = "") -> None:
    """Prune the history up to now."""
    first_block = _prune(drill, "now", options)
    note_pruning(drill, drill.mark(), first_block)


def _prune(drill: Drill, before: str, options: str = "") -> int:
    """Prune, at times while a node is down. Return the first block that is kept."""
    absent = drill.random.choice(MACHINES)
    command = f"prune_on {others(absent)[0]} --before {before} --yes -o json {options}"
    if drill.random.random() < 0.7:
        return int(json.loads(drill.shell.run(command))["first_block"])
    drill.shell.run(f"stop {absent}")
    reply = json.loads(drill.shell.run(f"exits_with 8 {command}"))
    drill.cluster.start(absent)
    drill.shell.run("eventually all_agree_on pruned")
    return int(reply["first_block"])


def note_pruning(drill: Drill, oldest: Moment, first_block: int) -> None:
    """Tell the model and the backups that the history before a moment is gone."""
    drill.model.prune(oldest, first_block)
    for backup in drill.backups:
        backup.can_continue &= backup.end.revision > oldest.revision


def replace_credentials(drill: Drill) -> None:
    """Replace a password, a user of the front and all credentials, as after a leak."""
    change_credentials(drill)
    with drill.traffic():
        drill.deploy()


def change_credentials(drill: Drill) -> None:
    """Replace them all. No traffic may run meanwhile."""
    shell = drill.shell
    drill.change_accounts()
    drill.keep_token("root", "example")
    lease = drill.random.getrandbits(32) + 2**62
    shell.run(f"{AS_ROOT} lease/grant {etcd_request(ID=str(lease), TTL=3600)}")
    drill.disconnect(will_reload=True)
    for user in USERS:
        shell.run(f"on m1 user remove {user}")
        drill.add_user(user)
    if drill.front_has_prefix:
        shell.run("start_front /livez")
        expect_locked(drill)
        shell.run("stop front")
        shell.run("adopt_accounts m1")
    drill.connect("m1")
    shell.run(f"{AS_ROOT} lease/revoke {etcd_request(ID=str(lease))}")
