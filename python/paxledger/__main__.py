"""`python -m paxledger` is the command line: it becomes the program `paxledger`."""

from __future__ import annotations

import os
import signal
import sys

from paxledger import notebooks
from paxledger.programs import find_program


def main() -> None:
    """Replace this process with the program. Only the command `notebooks` runs in Python."""
    if sys.argv[1:2] == ["notebooks"]:
        notebooks.main(sys.argv[2:])
        return
    program = find_program("paxledger")
    # Python ignores these, and the command of `paxledger lock` would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    os.execv(program, [program, *sys.argv[1:]])


def kubectl_plugin() -> None:
    """Run `kubectl paxledger …` as `paxledger kube …`."""
    sys.argv.insert(1, "kube")
    main()


if __name__ == "__main__":
    main()
