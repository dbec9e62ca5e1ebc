"""Compares the keys of a sample, present and past, with those that its release had."""

from collections.abc import Iterable

from folder import Folder
from sample_json import Object, as_bytes, check_includes
from sample_messages import own_keys


def values(items: Iterable[Object]) -> dict[bytes, bytes]:
    return {as_bytes(item, "key"): as_bytes(item, "value") for item in own_keys(items)}


def check_items(found: Iterable[Object], expected: Object) -> None:
    found = own_keys(found)
    assert values(found) == values(expected["items"])
    revisions = {as_bytes(item, "key"): item["revision"] for item in own_keys(expected["items"])}
    assert {as_bytes(item, "key"): item["revision"] for item in found} == revisions


def check_scan(folder: Folder, expected: Object, *options: object) -> None:
    found = folder.json("scan", *options)["items"]
    check_items(found, expected)
    by_key = {as_bytes(item, "key"): item for item in found}
    for item in own_keys(expected["items"]):
        for name in item.keys() & {"created", "version", "lease"}:
            assert by_key[as_bytes(item, "key")].get(name) == item[name]


def check_undo(folder: Folder, past: Object) -> None:
    prefix, moment = past["prefix"], past["revision"]
    check_scan(folder, past, prefix, "--at", moment)
    plain = folder.json("diff", prefix, "--since", moment)
    signed = folder.json("diff", prefix, "--since", moment, "--verify")
    for answer in (plain, signed):
        check_includes(answer["changes"], past["diff"], "diff")
    folder.json("undo", "--prefix", prefix, "--since", moment, "--yes")
    assert values(folder.json("scan", prefix)["items"]) == values(past["items"])
