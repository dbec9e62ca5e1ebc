"""Key files for CURVE, as pyzmq writes them, and the settings that use them."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import zmq.auth


class KeyPair:
    """The two files of one party."""

    def __init__(self, folder: Path, name: str) -> None:
        self.public_file, self.secret_file = zmq.auth.create_certificates(folder, name)
        self._public, self._secret = (
            key.decode() for key in zmq.auth.load_certificate(self.secret_file)
        )

    def server_options(self) -> dict[str, Any]:
        """Return the options of a socket that has these keys, and is the server."""
        return {"curve_server": 1, "curve_secretkey": self._secret}

    def client_options(self, server: KeyPair) -> dict[str, Any]:
        """Return the options of a socket that has these keys, and is a client."""
        return {
            "curve_serverkey": server._public,
            "curve_publickey": self._public,
            "curve_secretkey": self._secret,
        }

    def server_entry(self, client: KeyPair) -> dict[str, str]:
        """Return the key `curve` of an entry that has these keys, and is the server."""
        return {"secret": self.secret_file, "clients": client.public_file}

    def client_entry(self, server: KeyPair, kind: str) -> dict[str, str]:
        """Return the key `curve` of an entry that is the client of a socket of this type."""
        return {"secret": self.secret_file, "server": server.public_file, "socket": kind.upper()}
