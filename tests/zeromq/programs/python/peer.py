"""A program on pyzmq: peer.py TYPE ADDRESS [PREFIX]. tests/zeromq/README.md describes its lines.

It binds an address that begins with @. The variable SOCKET_OPTIONS may have options in JSON, and
with ACKNOWLEDGE, a SUB socket acknowledges each message.
"""

import json
import os
import sys
import time

import zmq
from large_frames import abbreviated, expanded

REPLY_TIMEOUT_MS = 5000
REOPEN = b"!\n"


def report(event: str, frames: list[bytes]) -> None:
    text = ",".join(frame.hex() for frame in frames)
    sys.stdout.write(f"{time.time_ns() // 1_000_000} {event} {text}\n")
    sys.stdout.flush()


def frames_of(line: bytes) -> list[bytes]:
    return [bytes.fromhex(word) for word in line.decode().split(",")]


def open_socket(kind: str, address: str) -> zmq.SyncSocket:
    socket = zmq.Context.instance().socket(zmq.SocketType[kind.upper()])
    for name, value in json.loads(os.environ.get("SOCKET_OPTIONS", "{}")).items():
        setattr(socket, name, value.encode() if isinstance(value, str) else value)
    if address.startswith("@"):
        socket.bind(address[1:])
    else:
        socket.connect(address)
    return socket


def send(socket: zmq.SyncSocket, frames: list[bytes]) -> None:
    report(">", frames)
    socket.send_multipart([expanded(frame) for frame in frames])


def receive(socket: zmq.SyncSocket) -> list[bytes]:
    frames = [abbreviated(frame) for frame in socket.recv_multipart()]
    report("<", frames)
    return frames


def ask(address: str) -> None:
    socket = open_socket("req", address)
    for line in sys.stdin.buffer:
        send(socket, frames_of(line))
        if socket.poll(REPLY_TIMEOUT_MS):
            receive(socket)
        else:
            report("!", [])
            socket.close(linger=0)
            socket = open_socket("req", address)


def ask_without_waiting(socket: zmq.SyncSocket) -> None:
    with os.fdopen(sys.stdin.fileno(), "rb", buffering=0) as lines:
        while True:
            readable, _, _ = zmq.select([socket, lines], [], [])
            if socket in readable:
                receive(socket)
            elif line := lines.readline():
                send(socket, frames_of(line))
            else:
                return


def send_lines(socket: zmq.SyncSocket, kind: str, address: str) -> None:
    for line in sys.stdin.buffer:
        if line != REOPEN:
            send(socket, frames_of(line))
            continue
        report("!", [])
        socket.close()
        socket.context.term()  # It waits for as long as the socket lingers.
        socket = open_socket(kind, address)


def main(kind: str, address: str, prefix: str = "") -> None:
    if kind == "req":
        ask(address)
        return
    socket = open_socket(kind, address)
    if kind == "sub":
        socket.subscribe(prefix)
    elif kind == "xsub":
        socket.send(b"\x01" + prefix.encode())

    if kind in ("sub", "xsub", "pull"):
        while True:
            receive(socket)
            if "ACKNOWLEDGE" in os.environ:
                socket.subscribe(b"\xffdone")
    elif kind == "rep":
        while True:
            request = receive(socket)
            send(socket, [str(time.time_ns()).encode(), *request])
    elif kind == "dealer":
        ask_without_waiting(socket)
    else:
        send_lines(socket, kind, address)


if __name__ == "__main__":
    main(*sys.argv[1:])
