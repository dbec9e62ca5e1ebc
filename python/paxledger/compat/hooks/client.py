"""The hooks on clients and chains."""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable
from typing import Any

from paxledger.aio import AsyncClient
from paxledger.audit.deprecation import old_keywords
from paxledger.chain import Block, Chain
from paxledger.client.blocking import Client
from paxledger.client.futures import PendingFutures
from paxledger.cluster.local import Cluster
from paxledger.compat.hooks.scan import Scan
from paxledger.compat.hooks.wrappers import (
    C,
    adapter,
    old_calls,
    old_members,
    old_names,
    old_result,
    wrap,
)

takes_deadline: Callable[[Any], Any] = old_keywords(deadline="timeout")

_WITH_DEADLINE = (
    "put get entry delete admin member_keys commit put_many get_many count delete_prefix "
    "delete_all grant renew revoke leases"
).split()


def with_deadlines(cls: C) -> C:
    """Let the operations of a kind of client take `deadline=`."""
    for name in _WITH_DEADLINE:
        wrap(cls, name, takes_deadline)
    return cls


def _keep_node(part: Block | Chain, whole: Chain) -> Block | Chain:
    if isinstance(part, Chain):
        vars(part)["_node"] = vars(whole).get("_node")
    return part


def _notes_node(current: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(current)
    def chain(self: Cluster, node: Any = None, *args: Any, **kwargs: Any) -> Any:
        node = self._id("leader" if node is None else node)
        found = current(self, node, *args, **kwargs)
        found._node = node
        return found

    return chain


def _block_of(cls: type[Block], block: Any) -> Any:
    """Deprecated; use `decode`."""
    return adapter("chain.BLOCK").find(cls, "of")(block)


def install() -> None:
    """Wrap the clients, `Block` and `Chain`."""
    old_names(sys.modules["paxledger"], "package.NAMES")
    old_names(sys.modules["paxledger.aio"], "aio.NAMES")
    old_names(sys.modules["paxledger.errors"], "package.ERRORS")
    for kind in (Client, AsyncClient, PendingFutures):
        with_deadlines(kind)
    old_members("client.CLIENT")(Client)
    wrap(Client, "scan", old_result(lambda entries, _: Scan(entries)), takes_deadline)
    wrap(Client, "chain", takes_deadline)

    Block.of = classmethod(_block_of)  # type: ignore[attr-defined]
    wrap(Block, "decode", old_keywords(octets="encoded"))
    old_members("chain.CHAIN")(Chain)
    wrap(Chain, "__init__", old_calls("chain.with_node", "node"))
    wrap(Chain, "__getitem__", old_result(_keep_node))
    wrap(Cluster, "chain", _notes_node)
