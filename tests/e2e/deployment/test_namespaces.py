"""Tests with machines never pass in CI without running, and leave no process behind."""

import contextlib

import psutil
import pytest

import machines
import namespaces
from waiting import wait_until


@pytest.mark.parametrize(("ci", "outcome"), [("", pytest.skip), ("true", pytest.fail)])
@pytest.mark.quick
def test_without_namespaces_a_test_is_skipped_except_in_ci(monkeypatch, tmp_path, ci, outcome):
    monkeypatch.setattr(namespaces, "refusal", lambda: "not permitted")
    monkeypatch.setenv("CI", ci)
    with pytest.raises(BaseException, match="namespaces here: not permitted") as raised:
        machines.Machines(tmp_path, ["m1"])
    assert raised.type is outcome.Exception


def test_no_process_outlives_machines_or_their_failed_set_up(tmp_path):
    with contextlib.closing(machines.Machines(tmp_path, ["m1"])) as made:
        daemon = psutil.Process(int(made.run("m1", "setsid sleep 60 &>/dev/null & echo $!")))
    wait_until("the daemon is gone", lambda: has_ended(daemon))
    before = set(psutil.Process().children())
    with pytest.raises(FileExistsError):
        machines.Machines(tmp_path, ["m2", "m1"])
    assert set(psutil.Process().children()) <= before


def has_ended(process):
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True
