"""A line of cluster.yaml that would not do what it seems to say is an error."""

from __future__ import annotations

import re
import warnings

import pytest

import paxledger
from paxledger import Cluster, _core

NODE = "cluster: c\nnodes:\n  - {id: 1, peer: 127.0.0.1:1, client: 127.0.0.1:2, http: 127.0.0.1:3"
BUS = "nodes: 1\nhistory: 1d\nzeromq:\n  - bind: ipc://bus\n"


def read(folder, text):
    (file := folder / "cluster.yaml").write_text(text, encoding="utf-8")
    return _core.read_configuration(file)


@pytest.mark.parametrize(
    ("text", "line", "key"),
    [
        (NODE + ", key: }\n", 3, "key"),
        (NODE + ", etcd: }\n", 3, "etcd"),
        ("nodes: 1\nhistory: 7d\narchive_dir:\n", 3, "archive_dir"),
        ("nodes: 1\r\nhistory:   # 7d\r\n", 2, "history"),
        ("data_dir: ~\nnodes: 1\n", 1, "data_dir"),
        ("nodes: 1\ncluster: null\n", 2, "cluster"),
        ("nodes: 1\nsecret:\n", 2, "secret"),
        ("nodes: 1\nmirror:\n", 2, "mirror"),
        ("nodes: 1\netcd:\n  trusted_ca_file:\n", 3, "trusted_ca_file"),
        ("x-base: &base {data_bytes: }\nnodes: 1\nlimits: {<<: *base}\n", 1, "data_bytes"),
    ],
)
def test_a_key_without_a_value_is_refused(tmp_path, text, line, key):
    said = f'cluster.yaml:{line}:.*no value for "{key}".*remove the key'
    with pytest.raises(paxledger.ConfigurationError, match=said):
        read(tmp_path, text)


@pytest.mark.parametrize("key", ["topic", "group", "subscriber"])
@pytest.mark.parametrize(
    ("name", "escape"),
    [
        ("\u201cscans\u201d", r"\u201c"),
        ("\u00abscans\u00bb", r"\xab"),
        ("scans\u200b", r"\u200b"),
        ("new\u00a0scans", r"\xa0"),
        ("'sc\ufeffans'", r"\ufeff"),
    ],
)
def test_a_pasted_mark_in_a_name_is_refused(tmp_path, key, name, escape):
    names = {"topic": "t", key: name}
    text = BUS + "".join(f"    {each}: {value}\n" for each, value in names.items())
    with pytest.raises(paxledger.ConfigurationError, match=f"zeromq.{key}.*{re.escape(escape)}"):
        read(tmp_path, text)


def test_letters_and_escaped_marks_are_part_of_a_name(tmp_path):
    read(tmp_path, BUS + '    topic: "l\\u2019été"  # \u201cmeant\u201d\n    group: 東京\n')
    with warnings.catch_warnings(), Cluster(tmp_path / "cluster.yaml", work_bits=1) as cluster:
        warnings.simplefilter("error")
        (entry,) = cluster.start().zeromq
        assert (entry.topic, entry.group) == ("l\u2019été", "東京")
