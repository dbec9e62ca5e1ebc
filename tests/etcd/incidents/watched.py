"""A copy of all objects of one kind, which a watch keeps up to date."""

from __future__ import annotations

import contextlib
import http.client
import json
import socket
import threading

from control_plane import ControlPlane


class Watched:
    def __init__(self, plane: ControlPlane, path: str, stack: contextlib.ExitStack) -> None:
        self._plane, self._path = plane, path
        self._objects: dict[str, dict] = {}
        self._connection = stack.enter_context(contextlib.closing(plane.api.connect()))
        self._connection.timeout = None
        self._connection.connect()
        self._is_closed = False
        self._thread = threading.Thread(target=self._follow)
        self._thread.start()
        stack.callback(self._close)

    def objects(self) -> list[dict]:
        assert self._thread.is_alive(), f"the watch of {self._path} has failed"
        return list(self._objects.values())

    def _follow(self) -> None:
        try:
            while not self._is_closed:
                self._list_and_watch()
        except (OSError, http.client.HTTPException, json.JSONDecodeError):
            if not self._is_closed:
                raise

    def _list_and_watch(self) -> None:
        listed = self._plane.call("GET", self._path)
        self._objects = {each["metadata"]["uid"]: each for each in listed["items"]}
        watch = f"{self._path}?watch=1&resourceVersion={listed['metadata']['resourceVersion']}"
        with self._plane.api.send(self._connection, "GET", watch) as lines:
            for event in map(json.loads, lines):
                uid = event["object"]["metadata"].get("uid")
                if event["type"] == "DELETED":
                    self._objects.pop(uid, None)
                elif event["type"] != "ERROR":
                    self._objects[uid] = event["object"]

    def _close(self) -> None:
        self._is_closed = True
        self._connection.sock.shutdown(socket.SHUT_RDWR)
        self._thread.join()
