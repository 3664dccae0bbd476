"""`plot` draws into a user's axes as `DataFrame.plot` does, and takes every name of an algorithm."""

import pandas as pd
import pytest
from matplotlib.figure import Figure

from algorithms import ALGORITHMS
from bench import api
from bench.errors import ElectionBenchWarning
from bench.trial.algorithm_names import select_algorithms
from tests.helpers.fake_runs import make_trial, read

# Messages and seconds for each node: the two measures rank them in opposite orders
COSTS = {
    ("bully", ""): (3, 0.3),
    ("ring", ""): (9, 0.1),
    ("raft", "timeout=5"): (5, 0.2),
    ("raft", "timeout=9"): (6, 0.15),
}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    cells = [(name, text, n) for name, text in COSTS for n in (4, 8, 64, 256)]
    rows = [
        make_trial(k, name, parameters=text, n=n, messages=n * COSTS[name, text][0], elect_s=n * COSTS[name, text][1])
        for k, (name, text, n) in enumerate(cells)
    ]
    return read(tmp_path_factory.mktemp("guest") / "run", rows)


def labelled(axes):
    return {line.get_label(): line for line in axes.lines if not line.get_label().startswith("_")}


def is_in_view(axes):
    left, right = sorted(axes.get_xlim())
    bottom, top = sorted(axes.get_ylim())
    return all(left < x < right and bottom < y < top for line in labelled(axes).values() for x, y in line.get_xydata())


@pytest.mark.nightly
def test_shared_rows_keep_their_algorithms(run):
    left, right = Figure().subplots(1, 2, sharey=True)
    api.plot(run, "messages", "algorithm", n=4, algorithm="bully,ring", ax=left)
    api.plot(run, "latency", "algorithm", n=4, ax=right)
    name_row = left.yaxis.get_major_formatter()
    for axes in (left, right):
        assert all(name_row(line.get_ydata()[0]) == label for label, line in labelled(axes).items())
        assert is_in_view(axes)
    assert len(labelled(right)) == 4


@pytest.mark.nightly
@pytest.mark.parametrize("is_shared", [False, True])
def test_the_limits_cover_what_is_drawn_before_and_after(run, is_shared):
    first, other = Figure().subplots(1, 2, sharex=True, sharey=True)
    second = other if is_shared else first
    api.plot(run, "messages", "n", algorithm="ring", n=[64, 256], ax=first)
    api.plot(run, "messages", "n", algorithm="bully", n=[4, 8], ax=second)
    assert {4, 256} <= set(first.get_xticks())
    second.plot([2, 999], [1, 1e5], label="mine")
    assert is_in_view(first)
    assert is_in_view(second)


@pytest.mark.nightly
def test_what_the_caller_has_set_stays(run):
    axes = Figure().subplots()
    axes.plot([0, 300], [-5, 5], label="mine")
    axes.set(ylim=(-9, 99), xticks=[0, 100], ylabel="cost")
    api.plot(run, "messages", "n", ax=axes)
    assert (axes.get_xscale(), axes.get_yscale()) == ("linear", "linear")
    assert (axes.get_ylim(), list(axes.get_xticks()), axes.get_ylabel()) == ((-9, 99), [0, 100], "cost")
    assert axes.get_legend().get_texts()[0].get_text() == "mine"


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("options", "colours"),
    [
        ({"algorithm": ["ring", "bully"], "palette": ["r", "b"]}, ["b", "r"]),
        ({"algorithm": ["raft", ALGORITHMS["bully"]], "palette": ["r", "b"]}, ["b", "r", "r"]),
        ({"algorithm": ["raft", "bully"], "palette": ["r", "g", "b"]}, ["b", "r", "g"]),
        ({"algorithm": "raft", "palette": {"Raft [timeout=9]": "g", "RAFT": "r", "paxos": "k"}}, ["r", "g"]),
    ],
)
def test_a_palette_follows_the_names_of_the_caller(run, options, colours):
    lines = labelled(api.plot(run, "messages", "n", ax=Figure().subplots(), **options)).values()
    assert [line.get_color() for line in lines] == colours
    assert len({(line.get_color(), line.get_marker()) for line in lines}) == len(colours)


@pytest.mark.nightly
@pytest.mark.parametrize("palette", [{"buly": "r", "ring": "b"}, {"paxos": "r"}])
def test_a_palette_is_not_ignored_in_silence(run, palette):
    with pytest.warns(ElectionBenchWarning, match=f"palette: this plot has no '{next(iter(palette))}';"):
        api.plot(run, "messages", "n", ax=Figure().subplots(), palette=palette)


STORED = [
    "chang_roberts",
    "ring",
    "ann/ring.py:Mine",
    "bob/ring.py:Mine",
    "old/bob/ring.py:Mine",
    "proj.vote:Vote",
    "./elect",
]


@pytest.mark.parametrize(
    ("word", "meant"),
    [
        ("Chang-Roberts", ["chang_roberts"]),
        ("ring", ["ring"]),
        ("all", ["chang_roberts", "ring"]),
        ("ann/ring.py", ["ann/ring.py:Mine"]),
        ("./bob/ring.py:Mine", ["bob/ring.py:Mine"]),
        ("bob.ring:Mine", ["bob/ring.py:Mine"]),
        ("src/proj/vote.py", ["proj.vote:Vote"]),
        ("ann/ring.py:Other", []),
        ("ring.py", ["ann/ring.py:Mine", "bob/ring.py:Mine"]),
        ("../bin/../elect", ["./elect"]),
    ],
)
def test_every_name_of_an_algorithm_selects_it(word, meant):
    assert select_algorithms(word, STORED) == meant


@pytest.mark.nightly
def test_rows_that_pandas_has_labelled_keep_their_algorithms(run):
    axes = Figure().subplots()
    pd.Series({"Ring": 1, "Mine": 2, "Bully": 3}).plot.barh(ax=axes)
    axes.legend(axes.patches[:1], ["bars"])
    api.plot(run, "messages", "algorithm", n=4, ax=axes, palette=pd.Series({"ring": "r", "bully": "b"}))
    rows = dict(zip(axes.get_yticks(), (it.get_text() for it in axes.get_yticklabels()), strict=True))
    assert all(rows[line.get_ydata()[0]] == label for label, line in labelled(axes).items())
    assert (rows[1], labelled(axes)["Ring"].get_color()) == ("Mine", "r")
    assert is_in_view(axes)


@pytest.mark.nightly
def test_a_legend_keeps_its_entries_and_hidden_lines_give_a_warning(run):
    axes = Figure().subplots()
    pd.Series({4: 10, 8: 50}).plot.bar(ax=axes)
    axes.legend(axes.patches[:1], ["bars"])
    with pytest.warns(ElectionBenchWarning, match="all values lie outside the x limits"):
        api.plot(run, "messages", "n", algorithm="ring", ax=axes)
    assert [text.get_text() for text in axes.get_legend().get_texts()] == ["bars", "Ring"]
