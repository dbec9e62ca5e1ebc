"""Python reads times and durations as the command line does."""

import pytest

from paxledger import _core
from paxledger.lab.schedule import parse


@pytest.mark.quick
def test_the_readers_give_seconds_and_microseconds():
    assert _core.parse_duration("1m30s") == _core.parse_duration("90") == 90
    assert _core.parse_time("@1.5") == 1_500_000
    for read in (_core.parse_duration, _core.parse_time):
        with pytest.raises(ValueError, match='found "soon"'):
            read("soon")


def test_actions_take_all_units():
    options = parse("clock_fault 1 --jump=-1h30m --rate=50%").keywords()
    assert options == {"jump": -5400, "rate": 0.5}
    assert parse("disk_fault 2 full_disk 50ms").values() == [2, "full_disk", 0.05]
