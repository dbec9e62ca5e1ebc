"""The code of the processes that run a user's program for `lab.check`.

The `fork_server` forks each `worker`. In a worker, `tracing` reports the program's calls to
Paxledger, and `strikes` triggers faults at them. `failures` reports the errors of threads, tasks
and jobs, and `lock_waits` what may become a deadlock. The controlling side is
`paxledger.lab.checks`.

This package lies outside of `lab`, because importing `lab` loads pandas, which takes longer than
starting a check.
"""
