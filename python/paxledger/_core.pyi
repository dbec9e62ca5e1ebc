# Made by scripts/stubs.py from the module; do not edit.
"""
What Python sees of the C++ libraries; paxledger is the face.
"""

from __future__ import annotations

import collections.abc
import enum
import os
import typing

__all__: list[str] = [
    "Attempt",
    "BackupJob",
    "Cache",
    "Client",
    "CompletionQueue",
    "Diff",
    "ErrorCode",
    "Fetch",
    "History",
    "Hold",
    "Inbox",
    "LinkFault",
    "LocalCluster",
    "LocalGuard",
    "Member",
    "MemberSettings",
    "NodeNames",
    "Operation",
    "PublishStream",
    "PutSource",
    "ReadMode",
    "Reason",
    "Replies",
    "ReplyWait",
    "Simulation",
    "Spool",
    "Subscription",
    "Topic",
    "Tracer",
    "Undo",
    "Watch",
    "WatchQuery",
    "assess",
    "await_waiters",
    "check_deletion",
    "check_name",
    "check_ordered_operand",
    "choose_name",
    "command_text",
    "decode_frames",
    "decode_outcomes",
    "decode_results",
    "describe_future",
    "draw_plan",
    "encode_frames",
    "encode_transaction",
    "fail_at_exit",
    "find_violation",
    "has_keys",
    "is_link_fault",
    "leaders_of",
    "parse_duration",
    "parse_sites",
    "parse_time",
    "plan_of_case",
    "random_fault_kinds",
    "read_configuration",
    "sort_fault_words",
    "transaction_text",
]

class ErrorCode(enum.IntEnum):
    """
    The errors of Paxledger.
    """

    ok = 0
    not_found = 1
    compare_failed = 2
    no_quorum = 3
    timeout = 4
    overloaded = 5
    too_large = 6
    session_expired = 7
    unauthorized = 8
    bad_request = 9
    shutting_down = 10
    repairing = 11
    pruned = 12
    io = 64
    damaged = 65
    configuration = 66
    disk_full = 67
    unverified = 68

class Reason(enum.IntEnum):
    """
    Those that Python tells apart.
    """

    data_limit = 64
    message_limit = 68
    gap = 67
    lock_lost = 130
    conflict = 131
    history_changed = 133
    closed = 134

class ReadMode(enum.IntEnum):
    """
    How fresh a read must be.
    """

    linearizable = 0
    local = 1
    ledger = 2

class Operation:
    """
    A call under way, to be waited for.
    """
    def result(self, seconds: float | None = None) -> typing.Any: ...

class CompletionQueue:
    """
    Ends of calls, for an event loop.
    """
    def __init__(self) -> None: ...
    def drain(self) -> list[tuple[int, typing.Any]]:
        """
        All (token, outcome) that have come in.
        """
    def fileno(self) -> int:
        """
        Readable when drain() would return something.
        """

class Spool:
    """
    The pages of a scan.
    """
    def is_ready(self) -> bool: ...
    def pop(self) -> list[tuple[bytes, bytes, int, int, int, int]] | None:
        """
        None after the last page.
        """
    def when_ready(self, until_finished: bool, how: _How) -> typing.Any: ...
    @property
    def forked(self) -> bool: ...

class PutSource:
    """
    Batches of puts from an iterator.
    """
    def __init__(
        self,
        items: collections.abc.Iterator[typing.Any],
        convert: collections.abc.Callable[[typing.Any], typing.Any],
        is_raw: bool,
    ) -> None: ...
    def fill(self) -> int:
        """
        The size of the next batch; 0 at the end.
        """

class Client:
    """
    The client of the C++ library.
    """
    def __init__(
        self,
        *,
        endpoints: collections.abc.Sequence[str],
        cluster: int | None,
        timeout: float,
        file: os.PathLike[str] | str | bytes | None = None,
        keys: os.PathLike[str] | str | bytes | None = None,
        trust_file: os.PathLike[str] | str | bytes | None = None,
        attempt_timeout: float | None = None,
        balance: bool = False,
        watch_failover: float | None = None,
    ) -> None: ...
    def add_subscriber(
        self, topic: bytes, name: bytes, start: tuple[int | None, int | None] | None, how: _How
    ) -> typing.Any: ...
    def admin(self, action: str, argument: bytes, how: _How) -> typing.Any: ...
    def begin_close(self, abandon_session: bool = False) -> None:
        """
        What close() does, but for its wait. Abandoning the session ends that wait too.
        """
    def chain(self, first: int, fresh: bool, how: _How) -> typing.Any: ...
    def check(self) -> int:
        """
        A number of this process. Raises ClosedError.
        """
    def close(self) -> None:
        """
        Ends calls under way; idempotent.
        """
    def commit(
        self,
        transaction: bytes,
        checked_ranges: collections.abc.Sequence[tuple[bytes, bytes]],
        guards: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        receipt: os.PathLike[str] | str | bytes | None,
        how: _How,
    ) -> typing.Any: ...
    def count(
        self, bounds: tuple[bytes, bytes], mode: int, revision: int | None, how: _How
    ) -> typing.Any: ...
    def counters(self) -> dict[str, int]: ...
    def delete_subscriber(self, topic: bytes, name: bytes, how: _How) -> typing.Any: ...
    def diff(self, diff: Diff, how: _How) -> typing.Any: ...
    def evidence(self) -> list[str]: ...
    def find_revision(self, moment: tuple[int | None, int | None], how: _How) -> typing.Any: ...
    def get_many(
        self, keys: collections.abc.Sequence[bytes], mode: int, revision: int | None, how: _How
    ) -> typing.Any: ...
    def grant(self, ttl_ms: int, how: _How) -> typing.Any: ...
    def history(self, history: History, how: _How) -> typing.Any: ...
    def increment(
        self,
        key: bytes,
        amount: int,
        ttl_ms: int,
        guards: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        how: _How,
    ) -> typing.Any: ...
    def leader(self, name: bytes, how: _How) -> typing.Any: ...
    def leases(self, how: _How) -> typing.Any: ...
    def member_keys(self, how: _How) -> typing.Any: ...
    def plan_undo(
        self,
        revision: int | None,
        key: str | None,
        prefix: str | None,
        since: tuple[int | None, int | None] | None,
        until: tuple[int | None, int | None],
        user: str | None,
        only: collections.abc.Sequence[str],
        exclude: collections.abc.Sequence[str],
        allow_partial: bool,
        as_plain_keys: bool,
        how: _How,
    ) -> typing.Any: ...
    def put(self, key: bytes, value: bytes, how: _How) -> typing.Any: ...
    def put_batch(
        self,
        source: PutSource,
        guards: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        how: _How,
    ) -> typing.Any: ...
    def read_key(
        self,
        key: bytes,
        mode: int,
        revision: int | None,
        time: int | None,
        verify: bool,
        is_entry: bool,
        how: _How,
    ) -> typing.Any: ...
    def remove_range(
        self,
        bounds: tuple[bytes, bytes],
        is_checked: bool,
        guards: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        how: _How,
    ) -> typing.Any: ...
    def renew(self, lease: int, how: _How) -> typing.Any: ...
    def revoke(self, lease: int, how: _How) -> typing.Any: ...
    def rewind_subscriber(
        self, topic: bytes, name: bytes, start: tuple[int | None, int | None] | None, how: _How
    ) -> typing.Any: ...
    def scan(
        self,
        prefix: bytes,
        bounds: tuple[bytes, bytes],
        mode: int,
        limit: int,
        keys_only: bool,
        reverse: bool,
        revision: int | None,
        verify: bool,
        how: _How,
    ) -> typing.Any: ...
    def subscribers(self, prefix: bytes, how: _How) -> typing.Any: ...
    def topics(self, prefix: bytes, how: _How) -> typing.Any: ...
    def trust(self) -> tuple[str, str]: ...
    def undo(self, plan: Undo, how: _How) -> typing.Any: ...
    def verify_diff(
        self, diff: Diff, proof: os.PathLike[str] | str | bytes | None, how: _How
    ) -> typing.Any: ...
    def verify_history(
        self, history: History, proof: os.PathLike[str] | str | bytes | None, how: _How
    ) -> typing.Any: ...
    def write_key(
        self,
        key: bytes,
        value: bytes | None,
        lease: int,
        ttl_ms: int,
        revision: int | None,
        guards: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        receipt: os.PathLike[str] | str | bytes | None,
        how: _How,
    ) -> typing.Any: ...
    @property
    def closed(self) -> bool: ...

class Undo:
    """
    cpp/client/history/undo.hpp.
    """
    def changes(self) -> list[typing.Any]: ...
    def left_alone(self) -> list[tuple[bytes, str]]: ...
    def refusal(self) -> str | None: ...
    def steps(self) -> int: ...
    def warnings(self) -> list[str]: ...

class History:
    def __init__(
        self, arg0: tuple[bytes, bytes], arg1: int | None, arg2: int, arg3: int
    ) -> None: ...
    def has_more(self) -> bool: ...

class Diff:
    def __init__(
        self,
        arg0: tuple[bytes, bytes],
        arg1: tuple[int | None, int | None],
        arg2: tuple[int | None, int | None],
        arg3: str | None,
        arg4: int,
        arg5: collections.abc.Sequence[str],
        arg6: collections.abc.Sequence[str],
    ) -> None: ...
    def has_more(self) -> bool: ...

class WatchQuery:
    def __init__(
        self, arg0: tuple[bytes, bytes], arg1: int | None, arg2: bool, arg3: bool
    ) -> None: ...
    def select(self, arg0: collections.abc.Sequence[bytes]) -> None: ...

class Watch:
    """
    cpp/client/coordination/watch.hpp.
    """
    def __init__(self, arg0: Client, arg1: WatchQuery, arg2: float, arg3: int) -> None: ...
    def close(self) -> None: ...
    def start(self, how: _How) -> typing.Any: ...
    def take(self, arg0: bool) -> tuple[list[typing.Any], int | None]:
        """
        [(entry, deleted, expired, previous)], and through() before.
        """
    def through(self) -> int | None: ...
    def when_ready(self, how: _How) -> typing.Any: ...

class Cache:
    """
    cpp/client/coordination/cache.hpp.
    """
    def __init__(
        self, arg0: Client, arg1: tuple[bytes, bytes], arg2: float | None, arg3: float
    ) -> None: ...
    def close(self) -> None: ...
    def get(self, arg0: bytes) -> bytes | None: ...
    def items(self) -> list[tuple[bytes, bytes]]: ...
    def load(self, how: _How) -> typing.Any: ...
    def revision(self) -> int: ...
    def size(self) -> int: ...
    def when_reached(self, revision: int, how: _How) -> typing.Any: ...
    @property
    def forked(self) -> bool: ...

class Hold:
    """
    cpp/client/coordination/hold.hpp.
    """
    def __init__(self, arg0: Client) -> None: ...
    def claim(self) -> tuple[typing.Any, ...]: ...
    def ending(self) -> str | None: ...
    def extend(self, arg0: int) -> None: ...
    def grant(self, ttl_ms: int, how: _How) -> typing.Any: ...
    def is_in_doubt(self) -> bool: ...
    def is_overdue(self) -> bool: ...
    def is_past_deadline(self) -> bool: ...
    def left(self) -> float: ...
    def lock(
        self, name: bytes, value: bytes | None, ttl_ms: int, patience: float | None, how: _How
    ) -> typing.Any: ...
    def release(self, how: _How) -> typing.Any: ...
    def release_held(self, how: _How) -> typing.Any: ...
    def reply(self, value: bytes, how: _How) -> typing.Any: ...
    def settle(
        self,
        verdict: int,
        delay_ms: int | None,
        error: bytes,
        is_final: bool,
        is_batched: bool,
        how: _How,
    ) -> typing.Any: ...
    def when_ended(self, how: _How) -> typing.Any: ...
    @property
    def forked(self) -> bool: ...

class Topic:
    """
    cpp/client/bus/topics.hpp.
    """
    def __init__(self, arg0: bytes) -> None: ...
    def all_keys(self) -> tuple[bytes, bytes]: ...
    def cancel(self, client: Client, number: int, due: int, how: _How) -> typing.Any: ...
    def count(self, client: Client, how: _How) -> typing.Any: ...
    def dead(self, client: Client, group: bytes, first: int, how: _How) -> typing.Any: ...
    def delayed(self, client: Client, start: bytes, how: _How) -> typing.Any: ...
    def edit_group(
        self, client: Client, group: bytes, action: int, first: int, second: int, how: _How
    ) -> typing.Any: ...
    def publish(
        self,
        client: Client,
        value: bytes,
        delay_ms: int,
        id: bytes,
        id_ms: int,
        guards: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        how: _How,
    ) -> typing.Any: ...
    def purge(self, client: Client, how: _How) -> typing.Any: ...
    def remove(self, client: Client, how: _How) -> typing.Any: ...
    def retain(
        self,
        client: Client,
        keep: int,
        keep_for_ms: int,
        until_acked: bool,
        is_default: bool,
        how: _How,
    ) -> typing.Any: ...

class PublishStream:
    """
    cpp/client/bus/publish_stream.hpp.
    """
    def __init__(
        self,
        arg0: Client,
        arg1: Topic,
        arg2: int,
        arg3: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        arg4: float,
    ) -> None: ...
    def add(self, arg0: bytes) -> bool: ...
    def when_room(self, how: _How) -> typing.Any: ...
    def when_written(self, how: _How) -> typing.Any: ...
    def written(self) -> int: ...

class MemberSettings:
    def __init__(
        self,
        arg0: int,
        arg1: bool,
        arg2: int,
        arg3: int,
        arg4: int,
        arg5: int,
        arg6: int,
        arg7: bool,
        arg8: int | None,
        arg9: bool,
    ) -> None: ...

class Fetch:
    def __init__(self, arg0: int) -> None: ...
    def attempt(self, arg0: int) -> int: ...
    def claim(self, arg0: int) -> tuple[bytes, int, int, int]: ...
    def hold(self, arg0: int) -> Hold: ...
    def number(self, arg0: int) -> int: ...
    def size(self) -> int: ...
    def value(self, arg0: int, arg1: bool) -> bytes: ...

class Member:
    """
    cpp/client/bus/member.hpp.
    """
    def __init__(self, arg0: Client, arg1: bytes, arg2: bytes, arg3: MemberSettings) -> None: ...
    def cancel(self, fetch: Fetch, how: _How) -> typing.Any: ...
    def close(self, how: _How) -> typing.Any: ...
    def fetch(self, fetch: Fetch, patience: float | None, how: _How) -> typing.Any: ...
    def is_idle(self) -> bool: ...
    def note_busy(self) -> None: ...
    def obstacle(self) -> str: ...
    def settle(
        self,
        messages: collections.abc.Sequence[tuple[Fetch, collections.abc.Sequence[int]]],
        verdict: int,
        is_final: bool,
        how: _How,
    ) -> typing.Any: ...
    def stop(self) -> None: ...
    def take_warnings(self) -> list[typing.Any]: ...

class Inbox:
    """
    cpp/client/bus/inbox.hpp.
    """
    def __init__(self, arg0: Client) -> None: ...
    def add(self, arg0: int, arg1: Member, arg2: int) -> None: ...
    def close(self) -> None: ...
    def remove(self, arg0: int) -> None: ...
    def set_prefetch(self, arg0: int) -> None: ...
    def signal(self, arg0: int) -> None: ...
    def signal_when_ready(self, arg0: int, arg1: Watch) -> None: ...
    def take(self, arg0: int) -> tuple[Fetch, list[int], list[typing.Any], list[int]]:
        """
        The messages, their sources, [(source, outcome)], and the signalled.
        """
    def when_ready(self, how: _How) -> typing.Any: ...

class Subscription:
    """
    cpp/client/bus/subscription.hpp.
    """
    def __init__(
        self,
        arg0: Client,
        arg1: bytes,
        arg2: bool,
        arg3: tuple[int | None, int | None] | None,
        arg4: bytes | None,
        arg5: int,
    ) -> None: ...
    def ack(self, arg0: int, arg1: int) -> None: ...
    def close(self, how: _How) -> typing.Any: ...
    def signal_when_ready(self, arg0: Inbox, arg1: int) -> None: ...
    def start(self, how: _How) -> typing.Any: ...
    def take(self, arg0: int) -> list[typing.Any]:
        """
        [(number, round, topic, value)], without waiting.
        """
    def when_ready(self, how: _How) -> typing.Any: ...

class Replies:
    """
    cpp/client/bus/replies.hpp.
    """
    def __init__(self, arg0: Client, arg1: bytes) -> None: ...

class ReplyWait:
    def __init__(self, arg0: Replies) -> None: ...
    def answer(self) -> tuple[typing.Any, ...]:
        """
        (kind, value, is_taken) of client::Answer.
        """
    def cancel(self, how: _How) -> typing.Any: ...
    def wait(self, request: int, patience: float | None, how: _How) -> typing.Any: ...

class Attempt:
    """
    cpp/client/keys/attempt.hpp.
    """
    def __init__(
        self,
        arg0: Client,
        arg1: collections.abc.Sequence[tuple[bytes, int, int, int, Hold]],
        arg2: float,
        arg3: float,
    ) -> None: ...
    def ack(self, arg0: Hold) -> None: ...
    def commit(self, how: _How) -> typing.Any: ...
    def get_many(self, keys: collections.abc.Sequence[bytes], how: _How) -> typing.Any: ...
    def increment(self, arg0: bytes, arg1: int, arg2: int) -> None: ...
    def next(self) -> Attempt: ...
    def publish(self, arg0: bytes, arg1: bytes, arg2: int, arg3: bytes, arg4: int) -> None: ...
    def remove_range(self, arg0: tuple[bytes, bytes], arg1: bool) -> None: ...
    def scan(
        self, bounds: tuple[bytes, bytes], limit: int, keys_only: bool, reverse: bool, how: _How
    ) -> typing.Any: ...
    def write(self, arg0: bytes, arg1: bytes | None, arg2: int, arg3: int) -> None: ...

class LocalCluster:
    """
    The nodes of a cluster.yaml as processes.
    """
    def __init__(
        self,
        file: os.PathLike[str] | str | bytes,
        daemon: os.PathLike[str] | str | bytes,
        progress: collections.abc.Callable[[str], None],
        overrides: collections.abc.Mapping[str, str],
    ) -> None: ...
    def allow_empty_start(self, allowed: bool) -> None:
        """
        Whether a start without any data begins an empty cluster, even if one has run.
        """
    def assess_bus(self, client: Client, reports: str) -> tuple[str, list[list[list[str]]]]:
        """
        As assess(), with the restarts, the front and the subscribers; and two tables.
        """
    def check_may_end(self) -> None:
        """
        Raises an error if end() would end the only copy of data.
        """
    def down(self, accepts_loss: bool) -> int: ...
    def end(self, kill: bool) -> None:
        """
        Ends every call, and the nodes if they are owned.
        """
    def faults(self) -> dict[str, typing.Any]: ...
    def file_for_clients(self) -> str:
        """
        A file that has this configuration.
        """
    def fronts(self) -> list[typing.Any]: ...
    def heal(self, patience: float) -> None: ...
    def inject(
        self,
        links: collections.abc.Sequence[
            tuple[int, int, bool, float, float, float, float, float, float, int]
        ],
    ) -> None:
        """
        All at once: [(from, to, and the fields of a LinkEffect)…]
        """
    def joining(self) -> list[int]:
        """
        The nodes that are new in the file, and are to get a vote.
        """
    def kill(self, node: int) -> None: ...
    def lead(self, node: int, patience: float) -> tuple[int, str]:
        """
        Returns the previous leader, and a warning or an empty text.
        """
    def order_zeromq(self, action: str, patience: float) -> None:
        """
        Starts, restarts, pauses, resumes, kills or stops the ZeroMQ front.
        """
    def pause(self, node: int) -> None: ...
    def processes(self) -> list[typing.Any]:
        """
        [(node, "stopped" | "running" | "paused", pid)…]
        """
    def refresh(self) -> dict[str, typing.Any]:
        """
        The configuration that the nodes run with, as read_configuration gives it.
        """
    def restart(self, node: int) -> None: ...
    def restarts(self) -> str:
        """
        The array `restarts` of `paxledger status -o json`, as JSON.
        """
    def resume(self, node: int) -> None: ...
    def set_vote(self, node: int, votes: bool, patience: float) -> None: ...
    def start(self, node: int) -> None: ...
    def stop(self, node: int) -> None: ...
    def take_unstored(self) -> list[typing.Any]:
        """
        Sentences on the messages that a front has read, but not stored.
        """
    def take_warnings(self) -> list[typing.Any]:
        """
        The edits that did not take effect.
        """
    def up(self, patience: float) -> None: ...
    def wipe(self, node: int) -> None: ...
    def zeromq_has_run(self) -> bool:
        """
        Whether it has started since the last down().
        """
    def zeromq_state(self) -> str: ...
    @property
    def owned(self) -> bool:
        """
        Whether the nodes die with this interpreter.
        """

class LinkFault:
    """
    A parsed fault of links. Raises BadRequest.
    """
    def __init__(
        self,
        name: str,
        arguments: collections.abc.Sequence[str],
        options: collections.abc.Mapping[str, str],
    ) -> None: ...
    def effect(self) -> tuple[bool, float, float, float, float, float, float, int]:
        """
        The fields of a LinkEffect.
        """
    def node_names(self) -> list[str]: ...
    @property
    def above_bytes(self) -> int: ...
    @property
    def probability(self) -> float: ...

class NodeNames:
    """
    What the names of nodes mean. Raises BadRequest.
    """
    def __init__(
        self,
        nodes: collections.abc.Sequence[int],
        sites: collections.abc.Sequence[tuple[str, collections.abc.Sequence[int]]],
        find_leader: collections.abc.Callable[[], int],
        find_running: collections.abc.Callable[[], collections.abc.Sequence[int]],
        draw: collections.abc.Callable[[list[int]], int],
    ) -> None: ...
    def check(self, name: str, single: bool) -> None:
        """
        Checks a name without asking the cluster.
        """
    def find_links(self, fault: LinkFault) -> tuple[str, list[tuple[int, int]]]:
        """
        The text of its ends, and [(from, to)…].
        """
    def names_front(self, name: str) -> bool: ...
    def resolve(self, name: str) -> tuple[str, list[int]]:
        """
        The name, with the id in the place of a role, and its nodes.
        """
    def resolve_single(self, name: str) -> int: ...

class Simulation:
    """
    A simulated cluster; its plan is JSON, its times are seconds.
    """
    def __init__(self, plan: str, events: bool) -> None: ...
    def advance_view(self, passed: float, until: float, interval: float) -> None: ...
    def apply(self, at: float | None, fault: str) -> None: ...
    def blocks(self) -> list[typing.Any]: ...
    def drop_future(self) -> None: ...
    def failure(self) -> str: ...
    def faults(self) -> list[typing.Any]: ...
    def finish(self) -> str: ...
    def go_to(self, time: float) -> bool: ...
    def heights(self) -> dict[str, typing.Any]: ...
    def keys_of(self, node: int) -> dict[str, typing.Any]: ...
    def lead_reply(self) -> tuple[int, str] | None: ...
    def now(self) -> float: ...
    def operations(self) -> dict[str, typing.Any]: ...
    def outcome_of(self, place: int) -> tuple[typing.Any, ...]: ...
    def plan(self) -> str: ...
    def position(self) -> tuple[typing.Any, ...]: ...
    def request(self, node: int, kind: str, key: bytes, value: bytes, timeout: float) -> int: ...
    def run_command(self, command: str) -> str: ...
    def run_until(self, until: float, interval: float) -> bool: ...
    def status(self, node: int) -> dict[str, typing.Any]: ...
    def step(self, until: float) -> bool: ...
    def take_events(self) -> list[typing.Any]: ...
    def trace_hash(self) -> int: ...
    def turns(self) -> list[typing.Any]: ...
    def view_events(self, everything: bool) -> list[str]: ...

class LocalGuard:
    """
    Admits only this process's user, root and `users`.
    """
    def __init__(self, users: collections.abc.Sequence[str] = []) -> None: ...
    def admits(self, connection: int) -> bool:
        """
        Whether it admits the other end of this descriptor.
        """

class BackupJob:
    """
    One run of a backup.
    """
    def __init__(
        self,
        client: Client,
        path: os.PathLike[str] | str | bytes,
        history: bool,
        keep: int,
        new_after_ms: int | None,
        timeout: float | None,
    ) -> None: ...
    def cancel(self, how: _How) -> typing.Any: ...
    def evidence(self) -> tuple[typing.Any, ...]: ...
    def fields(self) -> dict[str, typing.Any]: ...
    def notes(self) -> tuple[typing.Any, ...]: ...
    def start(self, how: _How) -> typing.Any: ...

class Tracer:
    """
    Collects the events of running nodes.
    """
    def __init__(
        self,
        client: Client,
        endpoints: collections.abc.Mapping[int, int],
        heartbeats: bool,
        limit: int,
    ) -> None: ...
    def check(self) -> None: ...
    def events(self) -> list[typing.Any]: ...
    def has_reached(self, time_us: int, nodes: collections.abc.Sequence[int]) -> bool: ...
    def stop(self) -> None: ...

def assess(reports: str) -> str:
    """
    The verdict on a cluster, as JSON, of the JSON reports of its nodes.
    """

def await_waiters(seconds: float) -> bool:
    """
    Forbids waits to other threads, and waits for theirs; whether none is left.
    """

def check_deletion(bounds: tuple[bytes, bytes], prefix: bytes | None) -> None: ...
def check_name(arg0: str, arg1: bytes) -> None: ...
def check_ordered_operand(operand: bytes) -> None: ...
def choose_name(file: os.PathLike[str] | str | bytes, name: str) -> None:
    """
    Names a cluster whose file leaves that open. Raises ConfigurationError.
    """

def command_text(command: bytes) -> str: ...
def decode_frames(value: bytes) -> list[bytes]: ...
def decode_outcomes(outcomes: bytes) -> list[tuple[str, int, int, bool, str, bool, str]]:
    """
    [(result, revision, changes, repeated, user, succeeded, text)].
    """

def decode_results(transaction: bytes, results: bytes) -> tuple[typing.Any, ...]:
    """
    (succeeded, [results]); the result of another step is (count, more, [entries]).
    """

def describe_future(name: str, moment: tuple[int | None, int | None]) -> str | None: ...
def draw_plan(seed: int) -> str:
    """
    The plan that `paxledger sim --seed` runs, as JSON.
    """

def encode_frames(frames: collections.abc.Sequence[bytes]) -> bytes:
    """
    Raises ValueError.
    """

def encode_transaction(
    when: collections.abc.Sequence[tuple[int, int, str, str | None, int, str]],
    then: collections.abc.Sequence[
        tuple[int, str, str | None, str, bool, bool, bool, bool, int, int, int, bool, bool]
    ],
    otherwise: collections.abc.Sequence[
        tuple[int, str, str | None, str, bool, bool, bool, bool, int, int, int, bool, bool]
    ],
) -> bytes: ...
def fail_at_exit() -> None:
    """
    Makes the process exit with the code 1.
    """

def find_violation(
    versions: collections.abc.Sequence[str | None],
    seen: collections.abc.Sequence[tuple[bool, int, str | None, int, int | None]],
) -> list[int]:
    """
    The positions of operations on one key that are not linearizable.
    """

def has_keys(file: os.PathLike[str] | str | bytes) -> bool:
    """
    Whether a cluster serves known users only.
    """

def is_link_fault(name: str) -> bool: ...
def leaders_of(arg0: bytes) -> WatchQuery: ...
def parse_duration(text: str) -> float:
    """
    Seconds of a text such as '1h30m' or '60'. Raises ValueError.
    """

def parse_sites(text: str, nodes: collections.abc.Sequence[int]) -> dict[str, typing.Any]:
    """
    The sites of a YAML text that has only this key.
    """

def parse_time(text: str) -> int:
    """
    Microseconds since 1970 of a text such as '10m ago'. Raises ValueError.
    """

def plan_of_case(text: str) -> str:
    """
    The plan in a saved case of any version, as JSON.
    """

def random_fault_kinds() -> list[str]:
    """
    The kinds of random faults.
    """

def read_configuration(file: os.PathLike[str] | str | bytes) -> dict[str, typing.Any]:
    """
    The content of a cluster.yaml.
    """

def sort_fault_words(words: collections.abc.Sequence[str]) -> tuple[str, list[str], dict[str, str]]:
    """
    The name, the arguments and the options. Raises BadRequest.
    """

def transaction_text(transaction: bytes) -> str: ...

__version__: str = "0.7.0"
_How: typing.TypeAlias = tuple[CompletionQueue | None, float, int, bool]
