"""zmq_proxy, which the front replaces: proxy.py TYPE ADDRESS TYPE ADDRESS."""

import sys

import zmq


def bound(kind: str, address: str) -> zmq.SyncSocket:
    socket = zmq.Context.instance().socket(zmq.SocketType[kind.upper()])
    socket.bind(address)
    return socket


if __name__ == "__main__":
    zmq.proxy(bound(*sys.argv[1:3]), bound(*sys.argv[3:5]))
