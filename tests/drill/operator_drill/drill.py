"""The state of one seed, and what clients do to the cluster and to the model alike."""

from __future__ import annotations

import base64
import contextlib
import itertools
import json
import random
from collections.abc import Iterator

from .backlog import Backlog
from .bus import Bus
from .cluster import Cluster
from .model import Backup, Change, Job, Model, Moment
from .shell import Shell

USERS = ("app", "front", "bus")
AS_ROOT = "etcd_as root example"


def etcd_request(**members: object) -> str:
    """Return a request to the front as a word for the shell."""
    return f"'{json.dumps(members, default=lambda data: base64.b64encode(data).decode())}'"


class Drill:
    """All that a step works with."""

    def __init__(self, shell: Shell, is_old: bool, front_has_prefix: bool) -> None:
        self.shell = shell
        self.cluster = Cluster(shell, is_old)
        self.bus = Bus(shell, is_old)
        self.backlog = Backlog(shell, self.cluster)
        self.front_has_prefix = front_has_prefix
        self.model = Model()
        self.random = random.Random()
        # These outlive a restore.
        self.backups: list[Backup] = []
        self.erased: list[str] = []
        self.all_credentials: list[str] = []
        self.all_passwords: list[str] = []
        self.all_guests: list[str] = []
        self.old_tokens: list[str] = []
        self._numbers = itertools.count(1)

    def name(self, stem: str) -> str:
        """Return a name that this seed has not used."""
        return f"{stem}-{next(self._numbers)}"

    def set_up(self, history: str) -> None:
        """Start the cluster, with its users, topics, fronts, worker and ZeroMQ programs."""
        self.cluster.found(history)
        for user in USERS:
            self.add_user(user)
        self.shell.run("eventually app topic jobs --add-group workers --until-acked")
        self.bus.set_up()
        self.backlog.set_up()
        self.connect("m1")
        for user, role in ("root", "root"), ("alice", "clerk"):
            self.shell.run(f"etcd auth/user/add {etcd_request(name=user, password='example')}")
            self.shell.run(f"etcd auth/role/add {etcd_request(name=role)}")
            self.shell.run(f"etcd auth/user/grant {etcd_request(user=user, role=role)}")
        shop = {"permType": "READWRITE", "key": b"app/shop/", "range_end": b"app/shop0"}
        self.shell.run(f"etcd auth/role/grant {etcd_request(name='clerk', perm=shop)}")
        self.shell.run("etcd auth/enable {}")
        # The second change leaves a removed user and an old password for the first check.
        self.change_accounts()
        self.change_accounts()
        self.mark()

    def add_user(self, user: str) -> None:
        """Add a user of Paxledger. Its clients get the credentials from connect()."""
        file = f"{self.name(user)}.credentials"
        prefixes = {"bus": "bus/", "front": "app/" if self.front_has_prefix else ""}
        prefix = f" --prefix {prefixes[user]}" if prefixes.get(user) else ""
        self.shell.run(f"on m1 user add {user} --role write{prefix} >{file}")
        self.shell.run(f"cp {file} {user}.credentials")
        self.model.facts.credentials[user] = file
        self.all_credentials.append(file)

    def change_accounts(self) -> None:
        """Give alice a new password at the front, and replace its guest by another."""
        facts = self.model.facts
        self.keep_token("alice", facts.password)
        facts.password = self.name("password")
        request = etcd_request(name="alice", password=facts.password)
        self.shell.run(f"{AS_ROOT} auth/user/changepw {request}")
        self.all_passwords.append(facts.password)

        if facts.guest:
            self.keep_token(facts.guest, "example")
            self.shell.run(f"{AS_ROOT} auth/user/delete {etcd_request(name=facts.guest)}")
        facts.guest = self.name("guest")
        request = etcd_request(name=facts.guest, password="example")
        self.shell.run(f"{AS_ROOT} auth/user/add {request}")
        self.all_guests.append(facts.guest)

    def keep_token(self, user: str, password: str) -> None:
        """Log in at the front, just before something that must end the token for good."""
        file = self.name("token")
        self.shell.run(f"log_in {user} {password} >{file}")
        self.old_tokens.append(file)

    def connect(self, machine: str) -> None:
        """Start the fronts and the worker, with the list of nodes that a machine has."""
        self.shell.run(f"update_credentials {machine}")
        self.shell.run("start_worker && start_front")
        self.bus.renew_fronts()

    def disconnect(self, *, will_reload: bool = False) -> None:
        """Stop the fronts and the worker. ZeroMQ fronts that connect() will reload keep running."""
        self.shell.run("stop front && stop worker")
        if self.bus.is_old or not will_reload:
            self.bus.end_fronts("stop")

    def mark(self) -> Moment:
        """Make the present a moment."""
        name = self.name("moment")
        moment = self.model.moment(name, int(self.shell.run(f"mark {name}")))
        self.model.moments.append(moment)
        return moment

    def write(self, values: dict[str, str | None]) -> None:
        """Put keys in one transaction, and delete those without a value."""
        operations = []
        for key, value in values.items():
            if value is None:
                operations.append({"op": "delete", "key": key})
            else:
                operations.append({"op": "put", "key": key, "value": value})
        reply = json.loads(self.shell.run(f"app txn <<<'{json.dumps({'then': operations})}'"))
        for key, value in values.items():
            self.model.changes.append(Change(reply["revision"], key, value, "app"))

    def deploy(self) -> None:
        """Create, change and delete some keys of app/config/."""
        present = self.model.data()
        values: dict[str, str | None] = {}
        for number in self.random.sample(range(12), 4):
            key = f"app/config/{number}"
            deletes = self.random.random() < 0.3 and key in present
            values[key] = None if deletes else self.name("value")
        self.write(values)

    def pass_time(self, block_files: int = 1) -> None:
        """Add changes, and about so many block files."""
        for _ in range(block_files):
            self.deploy()
            self.shell.run("grow 3")

    def leave_messages(self) -> None:
        """Publish a message that nobody takes, one that is not due during the drill, and more."""
        name = self.name("message")
        self.shell.run(f"app publish later {name} && app publish later {name} --delay 1d")
        self.model.facts.waiting.append(name)
        self.model.facts.delayed.append(name)
        self.backlog.advance(self.model.facts, self.name("batch"), self.random)

    @contextlib.contextmanager
    def traffic(self) -> Iterator[None]:
        """Let clients write, publish and use the fronts meanwhile. No request may fail."""
        self.shell.run(f"start_writer {self.name('live')} {self.model.facts.password}")
        yield
        self.shell.run("stop_writer")
        for line in self.take_lines("acknowledged"):
            kind, name, argument, text = line.split(" ", 3)
            reply = json.loads(text)
            if kind == "job":
                self.model.jobs[name] = Job(reply["revision"], due_us=int(argument))
            elif kind == "put":
                self.model.changes.append(Change(reply["revision"], name, argument, "app"))
            else:
                revision = int(reply["header"]["revision"])
                self.model.changes.append(Change(revision, name, argument, "alice via front"))

    def take_lines(self, name: str) -> list[str]:
        """Return the lines that an idle client has written to a file, and remove them."""
        file = self.shell.view / name
        if not file.exists():
            return []
        lines = file.read_text().splitlines()
        file.unlink()
        return lines
