"""The old names of the modules `paxledger` and `paxledger.errors`."""

from __future__ import annotations

from paxledger.compat import chain, client, node, pipelined
from paxledger.compat.renamed import OldNames

ERRORS = OldNames("paxledger", Damaged="CorruptionError", SystemFailure="ProcessError")

NAMES = OldNames("paxledger", **ERRORS.successors)
NAMES.add("Client()")(client.connect)
NAMES.add("PendingFutures")(pipelined.Pipelined)
NAMES.add("put_many() or futures")(pipelined.Batch)
NAMES.add("concurrent.futures.Future")(pipelined.Future)
NAMES.add("concurrent.futures.wait()")(pipelined.wait)
NAMES.add("concurrent.futures.wait()")(pipelined.Waited)
NAMES.add("NodeStatus and the methods of Cluster")(node.Node)
NAMES.add("Chain.diff()")(chain.Comparison)
