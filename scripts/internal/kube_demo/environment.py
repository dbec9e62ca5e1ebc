"""Writes the file `env`, after which `kubectl`, `helm` and `paxledger` talk to the demo."""

from __future__ import annotations

from pathlib import Path
from shlex import quote

from .kubernetes import PROGRAMS
from .store import PAXLEDGER

# `paxledger` reads ./cluster.yaml, which in a clone describes the nodes of `make up`.
WRAPPER = """#!/bin/sh
# Runs paxledger for the demo, unless the arguments name a cluster.
for word; do
  case $word in
    --) break ;;
    -f* | --file* | --credentials* | --endpoint*) exec {program} "$@" ;;
  esac
done
exec {program} -f {configuration} "$@"
"""

ENV = """# After `source` of this file, kubectl, helm and paxledger talk to the demo in that shell.
export KUBECONFIG={kubeconfig}
export KUBECACHEDIR={cache}
export PATH={programs}:"$PATH"
unset HELM_KUBECONTEXT HELM_KUBEAPISERVER HELM_KUBETOKEN HELM_KUBECAFILE
"""


def write_environment(folder: Path, kubeconfig: Path, configuration: Path) -> None:
    """Write `env`, and the folder `bin` that it puts on the PATH."""
    programs = folder / "bin"
    programs.mkdir()
    for name in ("kubectl", "helm"):
        (programs / name).symlink_to(PROGRAMS / name)
    scripts = {
        "paxledger": _fill(WRAPPER, program=PAXLEDGER, configuration=configuration),
        "kubectl-paxledger": _fill('#!/bin/sh\nexec {own} kube "$@"\n', own=programs / "paxledger"),
    }
    for name, text in scripts.items():
        (programs / name).write_text(text)
        (programs / name).chmod(0o755)
    env = _fill(ENV, kubeconfig=kubeconfig, cache=folder / "cache", programs=programs)
    (folder / "env").write_text(env)


def _fill(template: str, **paths: Path) -> str:
    return template.format(**{name: quote(str(path)) for name, path in paths.items()})
