"""`lab.check`: test whether a user's program survives faults.

A check passes through these modules:

1. `checking` and `roles` validate the arguments, and pickle the program.
2. `trial` runs it in `workers`, while the `injector` and `node_faults` break things. Meanwhile the
   `oracle` evaluates the user's invariant after every revision, and `deadlocks` and `jobs` look for
   failures that no invariant can see.
3. `verdict` turns the `findings` into a `report` with a `timeline`.
4. On request, `shrinking` repeats the trial with fewer faults and workers.

All of this runs in the caller's process. The workers' own code is in `paxledger.check_runner`.
"""
