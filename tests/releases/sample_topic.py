"""Checks one topic of a sample of the bus, through its own calls and plain ZeroMQ sockets."""

import contextlib
import hashlib
import json
import time
from datetime import datetime

import zmq

import paxledger
from sample_json import check_includes
from sample_messages import WAIT, take, work_off
from waiting import wait_until


def shown(frames):
    """A message as expected.json has it: its frames in Latin-1, or the digest of a long one."""
    texts = [frame.decode("latin-1") for frame in frames]
    text = json.dumps(texts)
    return texts if len(text) < 200 else {"sha256": hashlib.sha256(text.encode()).hexdigest()}


def by_number(messages):
    return sorted(messages, key=lambda message: message.revision)


class TopicCheck:
    """The checks run in the order in which they stand here, and use the messages up.

    `connect(kind, entry)` gives a socket at that entry of the ZeroMQ front.
    """

    def __init__(self, db, connect, name, sample, *, restored):
        self.db, self.connect, self.name = db, connect, name
        self.sample, self.restored = sample, restored
        self.topic, self.expected = db.topic(name, codec="frames"), sample["topics"][name]
        self.messages = {int(number): each for number, each in self.expected["messages"].items()}
        self.kept, self.groups = self.expected["kept"], self.expected["groups"]
        # The history up to this revision is gone.
        self.forgotten = sample["revision"] if restored else sample.get("pruned_through", 0)
        self.left = [n for n in self.messages if n > self.forgotten or n in self.kept]
        for group in self.groups.values() if restored else []:  # It ends the members' leases.
            returned = [[number, attempt + 1] for number, attempt in group["held"]]
            group["pending"], group["held"] = sorted(group["pending"] + returned), []

    def compare(self, what, found, numbers):
        found = [[message.revision, shown(message.value)] for message in found]
        expected = [[number, self.messages[number]] for number in numbers]
        check_includes(found, expected, f"{what} of {self.name}")

    def read(self, what, numbers, **options):
        with self.topic.subscribe(**options) as reader:
            self.compare(what, take(reader, len(numbers)), numbers)

    def receive(self, socket, what, numbers):
        found = []
        while len(found) < len(numbers) and socket.poll(WAIT * 1000):
            found.append(shown(socket.recv_multipart()))
        expected = [self.messages[number] for number in numbers]
        check_includes(found, expected, f"{what} of {self.name}, at the front")

    def check_status(self):
        began, status = time.time(), self.db.topics(self.name)[self.name]
        retention = {rule: value for rule, value in status.retention.items() if value}
        assert retention == self.expected["retention"], self.name
        assert status.messages == len(self.kept), self.name
        assert status.delayed == len(self.expected["delayed"]), self.name
        assert sorted(status.groups) == sorted(self.groups), self.name
        assert sorted(status.subscribers) == sorted(self.expected["subscribers"]), self.name
        first, last = self.sample["written"]
        for name, group in self.groups.items():
            found = status.groups[name]
            counts = [found.waiting, found.held, found.delayed, found.dead]
            if "entry" in group:  # A front that was killed holds its messages for some seconds.
                counts[:2] = found.waiting + found.held, 0
            expected = [len(group[each]) for each in ("pending", "held", "retries", "dead")]
            assert counts == expected, (self.name, name)
            if group["pending"] and began > last:
                assert began - last - 5 < found.oldest_age < time.time() - first + 5, self.name

    def check_replay(self):
        self.read("kept messages", self.kept)
        self.read("all messages that are left", self.left, since="all")
        later = [number for number in self.left if number > self.forgotten]
        if not self.forgotten:
            self.read("the replay", later, since=0)
        if later:
            middle = len(later) // 2
            self.read("the replay from its middle", later[middle + 1 :], since=later[middle])
        moment = self.sample["moment"]
        if moment["topic"] == self.name and not self.forgotten:
            since = datetime.fromisoformat(moment["time"].replace("Z", "+00:00"))
            after = [number for number in later if number > moment["after"]]
            self.read("the replay since a time", after, since=since)

    def check_lists(self):
        for name, group in self.groups.items():
            dead = list(self.topic.dead(name))
            self.compare(f"dead letters of {name}", dead, [each[0] for each in group["dead"]])
            assert [[each.revision, each.attempt, each.error] for each in dead] == group["dead"]
        found, expected = list(self.topic.delayed()), self.expected["delayed"]
        self.messages |= {each["number"]: each["frames"] for each in expected}
        self.compare("delayed messages", found, [each["number"] for each in expected])
        for message, each in zip(found, expected, strict=True):
            assert -60 < each["due_in"] - message.due_in < 3600, self.name
        for message_id, number in self.expected["ids"].items():
            assert self.topic.publish("again", id=message_id) == number, self.name

    def outcome(self, request, timeout):
        try:
            return {"reply": shown(self.topic.reply_to(request, timeout=timeout))}
        except paxledger.RequestFailed as failure:
            return {"error": failure.error}
        except paxledger.RequestDropped:
            return {"dropped": True}
        except paxledger.ReplyTimeout as late:
            return {"taken": late.taken}
        except paxledger.Pruned:
            return "pruned"

    def check_requests(self):
        for text, expected in self.expected["requests"].items():
            number = int(text)
            found = self.outcome(number, 1 if "taken" in expected else WAIT)
            if found == "pruned":
                assert number <= self.forgotten and number not in self.kept, (self.name, number)
            elif "taken" in expected and (self.restored or found == {"taken": None}):
                assert "taken" in found, (self.name, number)  # It only has to wait.
            else:
                assert found == expected, (self.name, number)

    def open_group(self, name, group):
        """Takes its pending messages. Returns a function that expects the next one."""
        numbers = [number for number, _ in group["pending"]]
        replies = bool(self.expected["requests"])
        if "entry" in group:
            return self.open_workers(name, group["entry"], numbers, replies)
        # An ordered member would wait for the holder.
        reader = self.topic.subscribe(name, ordered=not group["held"])
        found = work_off(reader, len(numbers), reply=replies)
        found = by_number(found) if group["held"] else found
        self.compare(f"messages for {name}", found, numbers)
        assert [[each.revision, each.attempt] for each in found] == group["pending"], self.name

        def finish(new):
            with reader:
                self.compare(f"the next message for {name}", work_off(reader, 1), [new])

        return finish

    def open_workers(self, name, entry, numbers, replies):
        wait_until("the old front lets go", lambda: self.topic.groups()[name].held == 0, 60)
        socket = self.connect(zmq.REP if replies else zmq.PULL, entry)

        def work(numbers):
            for number in numbers:
                self.receive(socket, f"a message for {name}", [number])
                if replies:
                    frames = self.messages[number]
                    socket.send_multipart([frame.encode("latin-1").upper() for frame in frames])

        work(numbers)
        return lambda new: work([new])

    def open_subscriber(self, name, subscriber):
        """As open_group(). Messages that are gone must never be passed over in silence."""
        numbers = subscriber["pending"]
        left = [number for number in numbers if number in self.left]
        if "entry" in subscriber:  # The front continues with those that are left.
            socket = self.connect(zmq.SUB, subscriber["entry"])
            self.receive(socket, f"messages for {name}", left)
            return lambda new: self.receive(socket, f"the next message for {name}", [new])
        try:
            with contextlib.ExitStack() as closing:
                reader = closing.enter_context(self.topic.subscribe(subscriber=name))
                found = take(reader, len(left)) if left else reader.fetch(1, timeout=0.5)
                closing.pop_all()
            assert left == numbers, f"{name} of {self.name} misses messages without an error"
        except paxledger.Pruned:
            assert left != numbers or self.restored, f"no message of {self.name} is gone"
            self.topic.rewind_subscriber(name, since="all")
            reader, left = self.topic.subscribe(subscriber=name), self.left
            found = take(reader, len(left))
        self.compare(f"messages for the subscriber {name}", found, left)

        def finish(new):
            # After a restore, a reader may get the kept messages first, and Pruned only then.
            allowed = [paxledger.Pruned] if self.restored else []
            with reader, contextlib.suppress(*allowed):
                self.compare(f"the next message for the subscriber {name}", take(reader, 1), [new])

        return finish

    def check_readers(self):
        """Each gets its pending messages, and then nothing but a new one."""
        # Subscribers go first, before the groups delete any message.
        readers = [self.open_subscriber(*each) for each in self.expected["subscribers"].items()]
        if "entry" in self.expected:
            with self.connect(zmq.SUB, self.expected["entry"]) as socket:
                self.receive(socket, "all messages that are left", self.left)
        readers += [self.open_group(*each) for each in self.groups.items()]
        new = self.topic.publish([b"a new", b"message"])
        assert new > self.sample["revision"]
        self.messages[new] = ["a new", "message"]
        for finish in readers:
            finish(new)
        for number, expected in self.expected["requests"].items():
            if "taken" in expected and (self.restored or not expected["taken"]):
                reply = [frame.upper() for frame in self.messages[int(number)]]
                assert self.outcome(int(number), WAIT) == {"reply": reply}, (self.name, number)

    def check_dead_letters(self):
        for name, group in self.groups.items():
            if dead := [each[0] for each in group["dead"]]:
                assert self.topic.retry_dead(name) == len(dead), self.name
                with self.topic.subscribe(name, ordered=False) as reader:
                    self.compare("retried letters", by_number(work_off(reader, len(dead))), dead)

    def check_rest(self):
        """The retention still deletes, and a rewind gives what is held or waits for a retry."""
        retention = self.expected["retention"]
        withheld = {
            name: sorted([each[0] for each in group["held"]] + group["retries"])
            for name, group in self.groups.items()
        }
        if "count" in retention:
            assert self.topic.count() <= retention["count"] + 1, self.name
        has_front = any("entry" in group for group in self.groups.values())
        if retention.get("until_acked") and self.groups and not has_front:
            unacknowledged = sorted(set().union(*withheld.values()))
            self.read("messages that are not acknowledged", unacknowledged)
            assert self.topic.count() == len(unacknowledged), self.name
        for name, numbers in withheld.items():
            if numbers:
                self.topic.rewind(name, numbers[0])
                with self.topic.subscribe(name, ordered=False) as reader:
                    self.compare(f"withheld from {name}", work_off(reader, len(numbers)), numbers)
        for each in self.expected["delayed"]:
            assert self.topic.cancel(each["number"]), self.name
