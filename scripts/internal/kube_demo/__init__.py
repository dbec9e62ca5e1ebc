"""What `make demo` runs. The tests and the benchmarks share its module `kubernetes`."""
