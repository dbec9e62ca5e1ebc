"""Keys, names and titles of users stay text, in every picture and every HTML."""

from __future__ import annotations

import re
from html.parser import HTMLParser
from xml.etree import ElementTree

import matplotlib
import pytest

from paxledger import lab, sim
from paxledger.cluster.status import ClusterStatus

matplotlib.use("Agg")

from matplotlib import pyplot  # noqa: E402

MARKUP = [
    "$user_$id",
    "$5 or $10",
    r"\$ \(x\) \begin{a}",
    "_private",
    '<b a="&amp;">--',
    "Zoë %s{}",
]
# What is given, and what is drawn.
TEXTS = [
    *((text, text) for text in MARKUP),
    ("a\0\t\x1b\u202eb", r"a\x00\t\x1b\u202eb"),
    ("用户", r"\u7528\u6237"),
]


@pytest.fixture(autouse=True)
def _figures():
    with matplotlib.rc_context({"svg.fonttype": "none"}):
        yield
    pyplot.close("all")


def drawn(figure):
    """The lines of text in the SVG that a notebook gets. A formula would be in pieces."""
    texts = ElementTree.fromstring(figure._repr_svg_()).iter("{http://www.w3.org/2000/svg}text")
    return {text.text.strip() for text in texts if text.text}


def result_with(names, notes=()):
    return lab.Result(
        operations=[(at, at * 1.1, name, 0, "put", name, "ok") for name in names for at in (1, 2)],
        faults=[(1.0, 2.0, "cut", "1 2", f"fault {name}") for name in names],
        heights=[(0.5, 1, "leader", 3, 1, "1.1.1")],
        metadata={"duration": 4.0, "notes": notes},
    )


@pytest.mark.quick
def test_a_diagram_draws_keys_faults_and_its_title_as_they_are():
    world = sim.World()
    leader = world.wait_for_leader()
    keys = [*TEXTS, (b"\xff\n", r"\xff\n"), ("\udcfe", r"\xfe"), ("k" * 1000, "k" * 31 + "…")]
    for key, _ in keys:
        world.put(leader, key, "v")
        world.run(0.05)
    for given, _ in TEXTS:
        world._apply("mend", links=[(1, 2)], label=given)
        world.run(0.01)
    title = "\n".join(f"title {given}" for given, _ in TEXTS)
    axes = world.diagram(title=title)
    found = drawn(axes.figure)
    outlined = {text.get_text() for text in axes.texts if not text.get_parse_math()}  # paths in SVG
    assert {f"put {shown}" for _, shown in keys} <= outlined
    assert {f"title {shown}" for _, shown in TEXTS} <= found
    assert {shown for _, shown in TEXTS} <= found


@pytest.mark.quick
def test_the_words_of_requests_that_follow_each_other_do_not_overlap():
    world = sim.World()
    world.put(world.wait_for_leader(), "a long key", "v")
    world.run(0.2)
    axes = world.diagram()
    axes.figure.draw_without_rendering()
    words = [text for text in axes.texts if text.get_text() in ("put a long key", "ok")]
    first, second = (word.get_window_extent() for word in words)
    assert not first.padded(-1).overlaps(second.padded(-1))


@pytest.mark.parametrize("texts", [TEXTS[:4], TEXTS[4:], [("w" * 1000, "w" * 23 + "…")]])
def test_a_plot_draws_workloads_faults_and_its_title_as_they_are(texts):
    names = [given for given, _ in texts]
    figure = result_with(names).plot("throughput", "latency", by="workload", title="$a_$b: $1")
    found = drawn(figure)
    assert {"$a_$b: $1", *(shown for _, shown in texts)} <= found
    for _, shown in texts:
        assert any(text.startswith(f"fault {shown.rstrip('…')}") for text in found)
    for axes in figure.axes:
        legend = {text.get_text() for text in axes.get_legend().get_texts()}
        assert {shown for _, shown in texts} <= legend


class Texts(HTMLParser):
    """The texts of HTML, and those among them in which a notebook looks for formulas."""

    def __init__(self, html):
        super().__init__()
        self.all, self.typeset, self._in_code = [], [], False
        self.feed(html)

    def handle_starttag(self, tag, attrs):
        self._in_code = tag == "code"

    def handle_endtag(self, tag):
        self._in_code = False

    def handle_data(self, data):
        self.all.append(data)
        self.typeset += [] if self._in_code else [data]


@pytest.mark.parametrize("text", MARKUP)
def test_html_shows_text_as_it_is_and_offers_no_formula(text):
    world = sim.World()
    world.put(world.wait_for_leader(), text, text)
    world.run(0.2)
    status = ClusterStatus.of([{"id": 1, "state": "running", "error": text}])
    for html, shown in (
        (world.chain()._repr_html_(), repr(text.encode())),
        (world._to_html(text), text),
        (status._repr_html_(), text),
        (result_with([text], notes=[text])._repr_html_(), f"NOTE: {text}"),
    ):
        texts = Texts(html)
        assert shown in "".join(texts.all)
        assert not [each for each in texts.typeset if re.search(r"[$\\].|.[$\\]", each)]
