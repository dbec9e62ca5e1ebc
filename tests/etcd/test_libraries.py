"""Programs on three client libraries. Each logs in, and prints the steps that it has checked."""

import pytest

from outside import installed, run

STEPS = ["keys", "watch", "lease", "lock", "election", "rights", "maintenance"]
COMMANDS = {
    "java": ("java", "-cp", "target/dependency/*", "Main.java"),
    "node": ("node", "main.mjs"),
    "rust": ("target/debug/etcd-steps",),
}


@pytest.mark.parametrize("language", COMMANDS)
def test_a_program_passes_all_steps(store, language):
    store.servers[0].enable_auth()
    folder = installed(f"libraries/{language}")
    assert run(*COMMANDS[language], store.servers[1].url, cwd=folder).split() == STEPS
