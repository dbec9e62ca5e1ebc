"""The demo's kube-apiserver on a port of the tests, for the etcd front's tests and benchmark."""

from __future__ import annotations

import contextlib
from pathlib import Path

from kube_demo import kubernetes
from ports import PortBlock
from waiting import scaled

PROGRAMS = kubernetes.PROGRAMS


class ApiServer(kubernetes.ApiServer):
    patience = scaled(kubernetes.ApiServer.patience)

    def __init__(self, folder: Path, etcd_urls: str, *flags: str) -> None:
        super().__init__(folder, etcd_urls, *flags, port=0)

    def __enter__(self) -> ApiServer:
        with contextlib.ExitStack() as stack:
            self.port = stack.enter_context(contextlib.closing(PortBlock())).take()
            super().__enter__()
            stack.callback(self.stop)
            self._exit = stack.pop_all()
        return self

    def __exit__(self, *exception: object) -> None:
        self._exit.close()
