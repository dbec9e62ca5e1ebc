"""A job queue whose workers crash: each job still counts exactly once.

    python job_queue.py

A job is a message of a topic, and the workers are one group. When a worker dies, its job goes to
another one. The result and the acknowledgement are one transaction, so no job counts twice.
"""

from __future__ import annotations

import contextlib
import multiprocessing
import os
import signal
from functools import partial

import paxledger

JOBS = range(1, 21)


def finish(job: paxledger.Message, txn: paxledger.Transaction) -> None:
    """Adds the job's number to the total, and acknowledges the job."""
    txn.put("total", txn.get("total", 0) + job.value)
    txn.put(f"done/{job.value:02}", job.attempt)
    txn.ack(job)


def work(cluster_file: str, name: str, crashes_at: int | None) -> None:
    """Takes jobs for ever, or dies while it has its job number `crashes_at`."""
    with paxledger.Client(cluster_file, codec="json") as db:
        for taken, job in enumerate(db.topic("jobs").subscribe(group="workers", ttl=1), 1):
            if taken == crashes_at:
                print(f"{name} crashes with job {job.value}", flush=True)
                os.kill(os.getpid(), signal.SIGKILL)
            with contextlib.suppress(paxledger.LockLost):  # too slow: another worker has the job
                db.transact(partial(finish, job))


def main() -> None:
    """Lets three workers crash, and two others finish the jobs."""
    process = multiprocessing.get_context("spawn").Process
    with paxledger.Cluster(nodes=3) as cluster:
        db = cluster.client(codec="json")
        for number in JOBS:
            db.topic("jobs").publish(number)

        crashing = [process(target=work, args=(cluster.file, f"worker {n}", n)) for n in (2, 3, 4)]
        for worker in crashing:
            worker.start()
        for worker in crashing:
            worker.join()

        steady = [process(target=work, args=(cluster.file, "", None), daemon=True) for _ in (1, 2)]
        for worker in steady:
            worker.start()
        with db.watch("done/", initial=True) as done:
            for _, change in zip(JOBS, done, strict=False):
                if change.value > 1:
                    print(
                        f"job {int(change.key.removeprefix('done/'))} took attempt {change.value}"
                    )
        for worker in steady:
            worker.terminate()
            worker.join()

        total = db.get("total")
        if total != sum(JOBS):
            raise SystemExit(f"the total is {total}, not {sum(JOBS)}")
        print(f"{len(JOBS)} jobs, {len(crashing)} crashes: the total is {total}, as it must be")


if __name__ == "__main__":
    main()
