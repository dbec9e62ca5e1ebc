"""Codecs undo themselves, refuse what they cannot keep, and a client is like a dictionary."""

from __future__ import annotations

import math
from typing import Any

import hypothesis
import pytest
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule, run_state_machine_as_test

import paxledger
from paxledger.codecs import find_codec

# JSON and MessagePack texts are UTF-8, which has no lone surrogates.
TEXTS = st.text(st.characters(exclude_categories=["Cs"]))
NUMBERS = st.integers(-(2**63), 2**64 - 1) | st.floats(allow_nan=False, allow_infinity=False)
JSON = st.recursive(
    st.none() | st.booleans() | NUMBERS | TEXTS,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXTS, inner, max_size=4),
    max_leaves=12,
)
MSGPACK = st.recursive(
    st.none() | st.booleans() | NUMBERS | TEXTS | st.binary(),
    lambda inner: (
        st.lists(inner, max_size=4)
        | st.dictionaries(TEXTS | st.integers(0, 2**64 - 1) | st.binary(), inner, max_size=4)
    ),
    max_leaves=12,
)


def there_and_back(codec: str, value: Any) -> Any:
    data = find_codec(codec).encode(value)
    assert type(data) is bytes
    return find_codec(codec).decode(data)


@hypothesis.given(st.binary())
@pytest.mark.quick
def test_bytes_are_kept(value: bytes) -> None:
    assert there_and_back("bytes", value) == value
    assert there_and_back("bytes", bytearray(value)) == value
    assert there_and_back("bytes", memoryview(value)) == value


@hypothesis.given(TEXTS)
def test_text_is_kept(value: str) -> None:
    assert there_and_back("str", value) == value
    assert there_and_back("bytes", value) == value.encode()


@hypothesis.given(JSON)
def test_json_is_kept(value: Any) -> None:
    assert there_and_back("json", value) == value


@hypothesis.given(MSGPACK)
def test_msgpack_is_kept(value: Any) -> None:
    assert there_and_back("msgpack", value) == value


@pytest.mark.parametrize(
    ("codec", "value", "message"),
    [
        ("bytes", {"a": 1}, "unsupported type: dict; try codec='json'"),
        ("str", b"x", "unsupported type: bytes"),
        ("json", {"a": {1, 2}}, "set"),
        ("json", [{"a": {1: 2}}], "unsupported type of a key: int"),
        ("json", math.nan, "float"),
        ("json", "\ud800", "surrogates"),
        ("msgpack", {(1, 2): 3}, "unsupported type of a key: tuple"),
        ("msgpack", 2**64, "out of range"),
    ],
)
def test_a_value_that_cannot_be_read_again_is_refused(
    db: paxledger.Client, codec: str, value: Any, message: str
) -> None:
    with pytest.raises(paxledger.CodecError, match=message) as caught:
        db.put("k", value, codec=codec)
    assert isinstance(caught.value, TypeError) == ("type" in message or message == "set")
    assert db.get("k") is None


@pytest.mark.parametrize(("codec", "data"), [("str", b"\xff"), ("json", b"{"), ("msgpack", b"")])
def test_a_value_of_another_codec_is_an_error(
    db: paxledger.Client, codec: str, data: bytes
) -> None:
    db.put("k", data)
    with pytest.raises(paxledger.CodecError, match=f"value of 'k' is not valid {codec}"):
        db.get("k", codec=codec)


def test_a_codec_needs_both_methods() -> None:
    for wrong in (object(), 5):
        with pytest.raises(TypeError, match="encode"):
            find_codec(wrong)  # type: ignore[arg-type]
    with pytest.raises(paxledger.BadRequest, match="unknown codec: 'xml'"):
        find_codec("xml")


# ---- a client next to a dictionary

KEYS = st.sampled_from(["a", "a/b", "a/c", "ä", "z"])


class LikeADictionary(RuleBasedStateMachine):
    """Does the same to a client and to a dictionary, and demands the same of both."""

    db: paxledger.Client  # set by the test

    def __init__(self) -> None:
        super().__init__()
        self.model: dict[str, Any] = {}
        for entry in self.db.scan():
            self.db.delete(entry.key)

    @rule(key=KEYS, value=JSON)
    def put(self, key: str, value: Any) -> None:
        self.db[key] = value
        self.model[key] = value

    @rule(key=KEYS)
    def get(self, key: str) -> None:
        assert self.db.get(key, "default") == self.model.get(key, "default")
        assert (key in self.db) == (key in self.model)

    @rule(key=KEYS)
    def index(self, key: str) -> None:
        if key in self.model:
            assert self.db[key] == self.model[key]
        else:
            with pytest.raises(KeyError):
                self.db[key]

    @rule(key=KEYS)
    def delete(self, key: str) -> None:
        assert self.db.delete(key) == (key in self.model)
        self.model.pop(key, None)

    @rule(key=KEYS, value=JSON, fresh=st.booleans())
    def compare_and_put(self, key: str, value: Any, fresh: bool) -> None:
        revision = self.db.entry(key).revision if key in self.model else 0
        if not fresh:
            with pytest.raises(paxledger.CompareFailed) as caught:
                self.db.put(key, value, if_revision=revision + 1)
            assert caught.value.revision == revision
            return
        self.db.put(key, value, if_revision=revision)
        self.model[key] = value

    @rule(prefix=st.sampled_from(["", "a", "a/", "x"]))
    def scan(self, prefix: str) -> None:
        wanted = {key: value for key, value in self.model.items() if key.startswith(prefix)}
        found = {entry.key: entry.value for entry in self.db.scan(prefix)}
        assert found == wanted
        assert list(found) == sorted(wanted, key=str.encode)

    @invariant()
    def has_the_same_items(self) -> None:
        assert {entry.key: entry.value for entry in self.db.scan()} == self.model


def test_a_client_is_like_a_dictionary(db: paxledger.Client) -> None:
    with paxledger.Client(db.endpoints, codec="json") as LikeADictionary.db:
        run_state_machine_as_test(
            LikeADictionary,
            settings=hypothesis.settings(max_examples=25, stateful_step_count=20, deadline=None),
        )


@pytest.mark.parametrize(
    ("frames", "stored"),
    [
        ([b"one"], b"one"),
        ([b""], b""),
        ([b"a", b""], b"\xc1\x92\xc4\x01a\xc4\x00"),
        ([b"\xc1"], b"\xc1\x91\xc4\x01\xc1"),
    ],
)
def test_frames_are_stored_as_the_front_stores_them(frames: list[bytes], stored: bytes) -> None:
    codec = find_codec("frames")
    assert (codec.encode(frames), codec.decode(stored)) == (stored, frames)


def test_frames_take_texts_and_read_any_value(db: paxledger.Client) -> None:
    db.put("k", ("ä", bytearray(b"b")), codec="frames")
    assert db.get("k", codec="frames") == ["ä".encode(), b"b"]
    assert find_codec("frames").decode(b"\xc1junk") == [b"\xc1junk"]
    for value, message in ([], "not 0"), ([b""] * 1001, "not 1001"), ([b"a", 5], "frame: int"):
        with pytest.raises(paxledger.CodecError, match=message):
            db.put("k", value, codec="frames")
