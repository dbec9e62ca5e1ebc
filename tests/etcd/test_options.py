"""The front's table of options agrees with `etcd --help`."""

import re

import pytest

from fronts.test_etcd_options import check, recorded_options
from outside import installed, run


@pytest.mark.parametrize("program", ["3.5/bin/etcd", "3.6/bin/etcd", "bin/etcd"])
def test_the_table_has_every_option_of_the_help(program):
    listed = set(re.findall(r"^\s+(--[\w-]+)", run(installed(program), "--help"), re.M))
    assert len(listed) > 90
    assert listed - set(check()) == set()
    assert listed - recorded_options() == set()
