"""`lab.run` and `lab.start`: measure how a cluster behaves under load and faults.

Start reading at `experiment`. It runs the `load` of a `workload` beside a schedule, and returns a
`result`, which `plots` draws. With `check=True`, `linearizability` judges what the clients saw.
`sweeps` repeats an experiment over a grid, and `curves` draws that.
"""
