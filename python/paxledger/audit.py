"""The auditor's path in the first release. An import finds the folder `audit`, not this file."""

import runpy
import sys

if __name__ == "__main__":
    print("warning: audit.py is deprecated; use python3 -m paxledger.audit", file=sys.stderr)
    runpy.run_module("audit", run_name="__main__")
