# The commands of the project. Each runs a script in scripts/, which describes it.
.DEFAULT_GOAL := help
.PHONY: help up demo etcd down notebooks wheel package test verify test-long test-etcd test-zeromq test-deploy test-planted test-pythons test-bindings-asan bench bench-guard \
	check docs clean

help:
	@echo "make up                 install what is missing, build, start the nodes of cluster.yaml"
	@echo "make up NEW=1           the same after data/ was deleted: begin an empty cluster"
	@echo "make demo               run a Kubernetes with a small shop on Paxledger, to try the undo"
	@echo "make demo MIRROR=1      the same on a real etcd, which Paxledger mirrors"
	@echo "make etcd               build the etcd front, and serve etcd's API at 127.0.0.1:2379"
	@echo "make down               stop the demo and the nodes; the data of the nodes stays"
	@echo "make notebooks          install the Python package and JupyterLab, and open the examples"
	@echo "make wheel              build dist/*.whl for machines that have only Python and pip"
	@echo "make package            build dist/*.deb with the programs, the systemd services and the C++ client"
	@echo
	@echo "make test               build, and run the unit tests, some seeds, and each feature with real processes"
	@echo "make verify             run everything else that CI runs: lint, all other tests, the docs, smoke tests"
	@echo "make check              lint and check types; scripts/check --fix formats the code"
	@echo "make docs               build the documentation: build/docs/index.html"
	@echo "make bench              measure writes and a failover beside etcd; scripts/bench --list has all parts"
	@echo "make bench-guard        fail if a write takes more instructions than before"
	@echo
	@echo "make test-long          run what takes too long for CI: notebooks, sanitizers, planted bugs, 100,000 seeds"
	@echo "make test-etcd          test the etcd front with Kubernetes, Patroni, etcdctl and etcd's own validators"
	@echo "make test-zeromq        test the ZeroMQ front with programs in five languages, also under 100 faults"
	@echo "make test-deploy        test the package, Compose and the chart in an emulated machine; needs root"
	@echo "make test-planted       plant bugs, and check that the simulator finds each"
	@echo "make test-pythons       test the wheel with every supported Python on this machine"
	@echo "make test-bindings-asan test the Python module with AddressSanitizer and UBSan"
	@echo "make clean              stop the nodes, remove build/ and .venv/; data/ stays"

up:
	@scripts/up $(if $(filter-out 0,$(NEW)),--new)

demo:
	@scripts/demo $(if $(filter-out 0,$(MIRROR)),mirror)

etcd:
	@scripts/etcd

down:
	@scripts/down

notebooks:
	@scripts/notebooks

wheel:
	@scripts/wheel

package:
	@scripts/package

test:
	@scripts/test

verify:
	@scripts/test verify

test-long:
	@scripts/test thorough

test-etcd:
	@scripts/test-etcd

test-zeromq:
	@scripts/test-zeromq

test-deploy:
	@scripts/test-deploy

test-pythons:
	@scripts/test deps all_pythons

test-bindings-asan:
	@scripts/test deps bindings_asan bindings_ends

test-planted:
	@scripts/test deps planted

bench:
	@scripts/bench

bench-guard:
	@scripts/test deps instructions

check:
	@scripts/check

docs:
	@scripts/test docs

clean: down
	rm -rf build .venv
