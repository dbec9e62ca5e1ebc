"""A program on pyzmq: peer.py TYPE ADDRESS [PREFIX]. tests/zeromq/README.md describes its lines.

It binds an address that begins with @.
"""

import os
import sys
import time

import zmq

REPLY_TIMEOUT_MS = 5000


def report(event: str, frames: list[bytes]) -> None:
    text = ",".join(frame.hex() for frame in frames)
    sys.stdout.write(f"{time.time_ns() // 1_000_000} {event} {text}\n")
    sys.stdout.flush()


def frames_of(line: bytes) -> list[bytes]:
    return [bytes.fromhex(word) for word in line.decode().split(",")]


def open_socket(kind: str, address: str) -> zmq.SyncSocket:
    socket = zmq.Context.instance().socket(zmq.SocketType[kind.upper()])
    if address.startswith("@"):
        socket.bind(address[1:])
    else:
        socket.connect(address)
    return socket


def send(socket: zmq.SyncSocket, frames: list[bytes]) -> None:
    report(">", frames)
    socket.send_multipart(frames)


def receive(socket: zmq.SyncSocket) -> list[bytes]:
    frames = socket.recv_multipart()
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
    elif kind == "rep":
        while True:
            request = receive(socket)
            send(socket, [str(time.time_ns()).encode(), *request])
    elif kind == "dealer":
        ask_without_waiting(socket)
    else:
        for line in sys.stdin.buffer:
            send(socket, frames_of(line))


if __name__ == "__main__":
    main(*sys.argv[1:])
