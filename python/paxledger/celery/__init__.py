"""Celery's broker and result backend on Paxledger (docs/guide/celery.md).

Importing this module teaches Celery the URLs that begin with `paxledger://`. It needs the extra
`celery`.
"""

from __future__ import annotations

try:
    from celery.app.backends import BACKEND_ALIASES
    from kombu.transport import TRANSPORT_ALIASES
except ModuleNotFoundError as error:
    raise ModuleNotFoundError(
        f"paxledger.celery needs {error.name}; run: pip install 'paxledger[celery]'",
        name=error.name,
    ) from error

from paxledger.celery.backend import Backend
from paxledger.celery.outbox import send
from paxledger.celery.transport import Transport
from paxledger.celery.worker import install_hooks

__all__ = ["Backend", "Transport", "send"]

TRANSPORT_ALIASES["paxledger"] = "paxledger.celery:Transport"
BACKEND_ALIASES["paxledger"] = "paxledger.celery:Backend"
install_hooks()
