"""The operations of a workload for watches, leases, locks and topics."""

from __future__ import annotations

from paxledger.aio import AsyncClient
from paxledger.errors import Timeout
from paxledger.lab.experiments.workload import Operation

_TTL_S = 2.0


async def coordinate(db: AsyncClient, operation: Operation, timeout: float) -> None:
    """Do what `Operation` says of these kinds. No wait for others lasts longer than `timeout`."""
    kind, key, value = operation
    if kind == "watch":
        async with db.watch(key=key) as watch:
            revision = await db.put(key, value)
            while (change := await watch.next(timeout)) and change.revision < revision:
                pass
        if change is None:
            raise Timeout(f"the watch of {key!r} did not see revision {revision} in time")
    elif kind == "lease":
        async with db.lease(_TTL_S) as lease:
            await db.put(key, value, lease=lease)
    elif kind == "lock":
        async with db.lock(key, _TTL_S, timeout=timeout) as lock:
            await db.put(key, value, guard=lock)
    else:
        topic = db.topic(key)
        await topic.publish(value)
        async with topic.subscribe("lab", ttl=_TTL_S) as subscription:
            if (message := await subscription.next(timeout)) is None:
                raise Timeout(f"no message of {key!r} came in time")
            await message.ack()
