"""Steps that prepare for the loss of the cluster, and that make a new one."""

from __future__ import annotations

import json

from ..checks import check_bus, check_jobs, expect
from ..cluster import MACHINES, others
from ..drill import USERS, Drill
from ..model import Backup, Moment
from .damage import DAMAGED, HARMS, File, list_files


def backup(drill: Drill) -> None:
    """Back up the data, or the history."""
    _back_up(drill, with_history=drill.random.random() < 0.5)


def _back_up(drill: Drill, with_history: bool) -> Backup:
    """Write a backup. One with history continues the last file, if that leaves no gap."""
    model, machine = drill.model, drill.random.choice(MACHINES)
    unbroken = [each for each in drill.backups if each.can_continue and each.model is model]
    earlier = unbroken[-1] if unbroken and with_history else None
    file = earlier.file if earlier else drill.name("backup")
    acknowledged = max(change.revision for change in model.changes)
    options = f"--keys ../{file}.pub{' --history' if with_history else ''} -o json"
    with drill.traffic():
        drill.shell.run(f"publish_keys {machine} && cp cluster.pub {file}.pub")
        reply = json.loads(drill.shell.run(f"on {machine} backup ../{file} {options}"))
        drill.shell.run(f"paxledger verify {file} --keys {file}.pub")
    end = model.moment(file, reply["revision"])
    expect(end.revision >= acknowledged, f"{file} lacks the revision {acknowledged}")

    made = Backup(file, model, end, can_continue=with_history)
    if earlier:
        drill.backups.remove(earlier)
        since = [each for each in model.moments if each.revision > earlier.end.revision]
        made.moments = earlier.moments + since
    elif with_history and model.first_block == 1:
        made.moments = list(model.moments)
    drill.backups.append(made)
    return made


def restore(drill: Drill) -> None:
    """Lose all machines, and restore any backup."""
    if not drill.backups:
        backup(drill)
        drill.deploy()
    chosen = drill.random.choice(drill.backups)
    _restore(drill, chosen, None)


def restore_at(drill: Drill) -> None:
    """Lose all machines, and restore a moment of a backup with history."""
    chosen = _back_up(drill, with_history=True)
    if not chosen.moments:
        # The first backup of a pruned ledger restores no moment before its own.
        drill.mark()
        drill.deploy()
        chosen = _back_up(drill, with_history=True)
    moment = drill.random.choice(chosen.moments)
    if drill.random.random() < 0.5:
        moment = _change_accounts_around_a_write(drill)
        chosen = _back_up(drill, with_history=True)
    _restore(drill, chosen, moment)


def damaged_backup(drill: Drill) -> None:
    """Damage the last run of a scheduled backup, run the next, and restore what is intact."""
    shell, model = drill.shell, drill.model
    folder, machine = drill.name("folder"), drill.random.choice(MACHINES)
    keys = f"--keys ../{folder}.pub"
    scheduled = f"on {machine} backup ../{folder} --history --keep 1 {keys} -o json"
    shell.run(f"publish_keys {machine} && cp cluster.pub {folder}.pub")
    with drill.traffic():
        shell.run(scheduled)
    before = drill.mark()
    drill.deploy()
    with drill.traffic():
        last_good = json.loads(shell.run(scheduled))["revision"]
    shell.run(f"sealed=$(stat -c %s {folder}/*.backup)")
    drill.pass_time()
    after = drill.mark()
    shell.run(scheduled)

    harm = drill.random.choice(["flip_bit", "cut_file"])
    permille = f"$(permille_after {folder}/*.backup $sealed {drill.random.randrange(100, 900)})"
    shell.run(f"{harm} {folder}/*.backup {permille}")
    report = json.loads(shell.run(f"exits_with 8 {scheduled}"))
    expect(f"revision {last_good} " in report["lacks"][0], f"the run says: {report['lacks']}")
    shell.run(scheduled)
    shell.run(f"on {machine} verify ../{folder}/$(cd {folder} && echo *.backup) {keys}")
    shell.run(f"cp {folder}/*.damaged {folder}.damaged && cp {folder}.pub {folder}.damaged.pub")

    file = f"../{folder}.damaged"
    found = json.loads(shell.run(f"exits_with 7 on {machine} verify {file} {keys} -o json"))
    expect(found["last_good_revision"] == last_good, f"not up to {last_good}: {found}")
    diff = f"on {machine} diff app/ --since {before.word} --backup {file} {keys}"
    shell.run(f"exits_with 7 {diff}")
    shell.run(f"exits_with 7 {diff} --until {after.word}")
    _restore(drill, Backup(f"{folder}.damaged", model, before), before)


def _change_accounts_around_a_write(drill: Drill) -> Moment:
    """Return the revision before the write. It has the first change, which takes no revision."""
    check_jobs(drill)
    drill.shell.run("stop worker")
    drill.bus.end_fronts("stop")
    marked = drill.mark()
    drill.change_accounts()
    drill.model.moments[-1] = drill.model.moment(marked.name, marked.revision)
    drill.deploy()
    drill.change_accounts()
    drill.shell.run("start_worker")
    drill.bus.start_fronts()
    return drill.model.moments[-1]


def _restore(drill: Drill, chosen: Backup, at: Moment | None) -> None:
    check_bus(drill)
    check_jobs(drill)
    drill.keep_token("root", "example")
    drill.disconnect()
    drill.shell.run("destroy m1 && destroy m2 && destroy m3")
    first = drill.random.choice(MACHINES)
    drill.cluster.init(first)
    options = f"--keys ../{chosen.file}.pub" + (f" --at {at.word}" if at else "")
    drill.shell.run(f"on {first} restore ../{chosen.file} {options}")
    _check_delays(drill, first, at or chosen.end)
    drill.shell.run(f"on {first} down")
    drill.cluster.grow_from(first)
    drill.model = chosen.model.successor(at or chosen.end)
    for user, file in drill.model.facts.credentials.items():
        drill.shell.run(f"cp {file} {user}.credentials")
    _replace_removed_users(drill, chosen.end, first)
    _resume(drill, first)


def _replace_removed_users(drill: Drill, end: Moment, machine: str) -> None:
    """A restore leaves out the users whose removal is in the backup."""
    facts = drill.model.facts
    if facts.guest != end.facts.guest:
        facts.guest = ""
    removed = [user for user in USERS if facts.credentials[user] != end.facts.credentials[user]]
    for user in removed:
        drill.add_user(user)
    if "front" in removed and drill.front_has_prefix:
        drill.shell.run(f"adopt_accounts {machine}")


def recover(drill: Drill) -> None:
    """Lose two machines and an old block of the third, and recover all data from that."""
    survivor = drill.random.choice(MACHINES)
    drill.pass_time(2)
    check_bus(drill)
    drill.keep_token("root", "example")
    drill.disconnect()
    end = drill.mark()
    drill.shell.run("eventually all_agree_on revision")
    snapshot = drill.cluster.reports()[survivor]["snapshot"]
    for machine in others(survivor):
        drill.shell.run(f"destroy {machine}")
    drill.shell.run(f"stop {survivor}")
    old = [file for file in list_files(drill, survivor, "blocks") if file.heights.stop <= snapshot]
    if old:
        _harm_before_recovery(drill, survivor, drill.random.choice(old))
    drill.shell.run(f"on {survivor} recover --yes")
    _check_delays(drill, survivor, end)
    drill.shell.run(f"on {survivor} down")
    drill.cluster.grow_from(survivor)
    drill.model = drill.model.successor(end)
    drill.add_user("app")
    drill.add_user("bus")
    # A user with accounts of its own is kept.
    if not drill.front_has_prefix:
        drill.add_user("front")
    _resume(drill, survivor)


def _harm_before_recovery(drill: Drill, survivor: str, file: File) -> None:
    """Damage a block file. If that costs kept messages, `recover` must refuse; then mend it."""
    shell = drill.shell
    shell.run(f'harmed={file.word} && cp "$harmed" intact')
    shell.run(f'{drill.random.choice(HARMS)} "$harmed" 500')
    asked = shell.attempt(f"on {survivor} recover")
    if asked.code == DAMAGED:
        expect("--accept-data-loss" in asked.errors, f"recover says: {asked.errors}")
        shell.run('cp intact "$harmed"')


def _check_delays(drill: Drill, machine: str, moment: Moment) -> None:
    """In a cluster that has just begun, no message waits for longer than its delay of a day."""
    count = len(moment.facts.delayed)
    if count == 0:
        return  # The topic did not exist yet.
    lines = drill.shell.run(f"on {machine} topic later --delayed -o json").splitlines()
    expect(len(lines) == count, f"{count} messages were delayed, and now these are: {lines}")
    for line in lines:
        hours = json.loads(line)["due_in_ms"] / 3_600_000
        expect(23 < hours <= 24, f"a message with a delay of a day is now {line}")


def _resume(drill: Drill, machine: str) -> None:
    drill.shell.run(f"update_credentials {machine}")
    drill.bus.inherit(drill.model)
    drill.connect(machine)
    drill.mark()
    with drill.traffic():
        drill.deploy()
