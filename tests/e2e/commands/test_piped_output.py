"""What files and pipes get from commands, and when a piped message counts as read."""

import os
import select
import signal
import socket
import subprocess

import pytest

import paxledger
from commands.test_coordination_commands import COMMAND, environment, lines, one, start
from typed_input import shell
from waiting import scaled, wait_until

__all__ = ["one", "start"]

REFUSED, OTHER = 6, 8
TABLE = b"name,city\r\nalice,Paris\r\n"
EVENT = rb'{"title": "a \"good\" day", "path": "C:\\data"}'


def launch(cluster, output, *arguments):
    """Starts the command with this descriptor as its standard output."""
    options = {"cwd": cluster.root, "env": environment(cluster.root)}
    return subprocess.Popen([COMMAND, *arguments], stdout=output, **options)


def piped(cluster, *arguments):
    with launch(cluster, subprocess.PIPE, *arguments) as process:
        output, _ = process.communicate(timeout=scaled(20))
    assert process.returncode == 0
    return output


def on_terminal(cluster, *arguments):
    screen, terminal = os.openpty()
    with os.fdopen(screen, "rb", 0) as shown, os.fdopen(terminal, "wb", 0) as output:
        assert launch(cluster, output, *arguments).wait(scaled(20)) == 0
        return shown.readline().removesuffix(b"\r\n")


@pytest.mark.quick
def test_only_a_terminal_gets_escapes(one, start):
    with paxledger.Client(one.config) as db:
        db.put_many({"table": TABLE, "text": "a\nb\n", "word": "a", "c:\\key": ""})
        db.topic("events").publish_many([EVENT, b"\x1b[2J\n"])
    assert piped(one, "get", "table") == TABLE
    assert piped(one, "get", "text") == b"a\nb\n"
    assert piped(one, "get", "word") == b"a\n"
    assert piped(one, "scan", "c:", "--keys-only") == b"c:\\key\n"
    assert piped(one, "subscribe", "events", "--limit", "2") == EVENT + b"\n\x1b[2J\n"
    start(one, "work", "echo", "--group", "g", "--reply", "--", "cat")
    assert piped(one, "request", "echo", TABLE) == TABLE

    for command in (["get", "table"], ["request", "echo", TABLE]):
        assert on_terminal(one, *command) == rb"name,city\r\nalice,Paris\r\n"
    assert on_terminal(one, "subscribe", "events", "--limit", "1") == EVENT.replace(b"\\", b"\\\\")


@pytest.mark.parametrize("reader", ["", "--group g", "--subscriber s"])
def test_a_line_break_never_looks_like_two_messages(one, reader):
    with paxledger.Client(one.config) as db:
        db.topic("t").publish_many(["a", "b\nc"])
    refused = shell(one.root, f"paxledger subscribe t {reader}", REFUSED)
    assert refused.stdout == "a\n" and "--escape" in refused.stderr
    left = ["b\\nc"] if reader else ["a", "b\\nc"]
    assert lines(one, f"paxledger subscribe t {reader} --escape --limit {len(left)}") == left


def test_a_line_break_never_looks_like_two_keys(one):
    one.json("put", "a\nb", "")
    assert "-o jsonl" in shell(one.root, "paxledger scan --keys-only", REFUSED).stderr


@pytest.mark.parametrize("reader", ["--group", "--subscriber"])
@pytest.mark.parametrize("channel", ["pipe", "socket"])
@pytest.mark.parametrize("ending", ["the program ends", "a signal"])
def test_a_line_that_nobody_has_read_is_not_acknowledged(one, reader, channel, ending):
    shell(one.root, "seq 5 | paxledger publish t --lines")
    ours, theirs = os.pipe() if channel == "pipe" else (end.detach() for end in socket.socketpair())
    with os.fdopen(ours, "rb", 0) as program, os.fdopen(theirs, "wb", 0) as output:
        process = launch(one, output, "subscribe", "t", reader, "r")
        try:
            assert program.read(100) == b"1\n"
            wait_until("the next line", lambda: select.select([program], [], [], 0)[0])
            if ending == "a signal":
                process.send_signal(signal.SIGTERM)
            else:
                program.close()
            assert process.wait(scaled(20)) == (0 if ending == "a signal" else OTHER)
        finally:
            process.kill()
    assert lines(one, f"paxledger subscribe t {reader} r --limit 4") == ["2", "3", "4", "5"]
