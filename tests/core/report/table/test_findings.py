"""The opening lines say nothing that the cells of the failure patterns lack, and omit no algorithm that failed."""

import re
from random import Random

import pytest

from bench import api
from bench.report.table.findings import describe_chart, list_findings
from bench.report.table.overview import make_overview
from bench.report.table.pattern_cells import Mark, Property
from bench.report.table.patterns import make_pattern_chart
from bench.trial.format_names_and_units import spell_number
from tests.helpers.nightly import parametrize
from tests.helpers.written_reports import CRASH, ISOLATED, SPLIT, TEXTBOOK, say
from tests.helpers.written_runs import FAILED, SIMULATED, run_of, served, trials

LABELS = {"bully": "Bully", "ring": "Ring", "lamport": "Lamport", "raft": "Raft", "paxos": "Paxos"}
LEADERLESS = FAILED | {"serves_at_end": False, "failover_s": None, "stop": "quiescent", "leaders": 0}
FAULTS = [
    served(0.02),
    CRASH,
    ISOLATED,
    CRASH | {"fault": "pause:leader,for=700ms"},
    CRASH | SIMULATED,
    CRASH | SIMULATED | {"fault": "leader-crash+loss:0.01"},
    CRASH | SIMULATED | {"fault": "leader-crash+loss:0.1"},
]
ENDINGS = [
    {"overlap_s": 0.02},
    {"violations": 1},
    {"overlap_s": 0.02, "verdict": "split", "leaders": 2},
    {"verdict": "split"},
    {"livelock": True},
    {"failover_s": None},  # a pause or a partition then ended too soon
    LEADERLESS,
    LEADERLESS | {"no_quorum": True},
]


def draw_run(folder, seed):
    rng = Random(seed)
    names = rng.sample([*LABELS], rng.randint(1, 5))
    groups = [trials(names, **rng.choice(FAULTS[:4]), n=5)]
    for fault in rng.sample(FAULTS, rng.randint(1, 5)):
        for n in rng.sample([3, 5, 8], rng.randint(1, 2)):
            ending, chance = rng.choice(ENDINGS), rng.choice([0, 0.15, 0.8])
            for name in 2 * [name for name in names if rng.random() < 0.95]:
                own = fault | served(rng.randint(1, 9) / 10) | {"leaders": 1}
                groups.append(trials(name, n=n, **own | (ending if rng.random() < chance else {})))
    return run_of(folder / "run", *groups)


def read_names(text, chart):
    named = {name for name, label in chart.labels.items() if label in text}
    return set(chart.labels) - named if text.startswith("all ") or not named else named


def check_clause(clause, cells, chart):
    """Hold a clause against the cells of its column, and return the algorithms that it blames."""
    if ends := re.findall(r"([\d,.]+) ms \((.*?)\)", clause):
        times = sorted(1e3 * it.length for it in cells.values() if it.length is not None and it.is_tested)
        assert [float(ends[0][0]), float(ends[-1][0])] == pytest.approx([times[0], times[-1]])
        assert all(cells[name].text == text for text, who in ends for name in read_names(who, chart))
        return set()
    names = read_names(clause, chart)
    if clause.startswith("not tested"):
        assert not any(cells[name].is_tested for name in names)
        return set()
    for name, cell in cells.items():
        if name in names:
            assert cell.mark is not None
            words = [symptom.noun for symptom in cell.symptoms] or [cell.mark.value]
            assert all(it in clause.replace("wait ", "waits ") for it in words)
            assert ("sometimes" in clause) == (cell.marked < cell.trials)
        elif clause.startswith("all but"):
            assert (cell.is_tested, cell.mark) == (True, None)
    return names


def check_lines(run, edit=str):
    chart = make_pattern_chart(run.textbook)
    columns = {pattern.title: pattern for pattern in chart.patterns}
    assert len(columns) == len(chart.patterns)
    rows = run.trials
    failed = {
        Property.UNIQUENESS: rows[(rows["overlap_s"] > 0) | (rows["violations"] > 0)],
        Property.TERMINATION: rows[(rows["verdict"] != "elected") | rows["livelock"].isin([True])],
    }
    for topic, text in describe_chart(chart):
        row = Property(topic)
        blamed = set()
        cited = set()
        uncited = 0
        for line in edit(text).splitlines():
            title, _, rest = line.removesuffix(".").partition(": ")
            if more := re.search(r"(\w+) other pattern", line.lower()):
                uncited = [*map(spell_number, range(10))].index(more[1])
                continue
            if title not in columns:
                assert not any(pattern.list_marks([row]) for pattern in chart.patterns)
                continue
            cells = {name: columns[title].get(row, name) for name in chart.labels}
            for clause in rest.split("; "):
                blamed |= check_clause(clause, cells, chart)
            assert rest.startswith("not tested") or {name for name in cells if cells[name].mark} <= blamed
            if not rest.startswith("not tested"):
                cited.add(columns[title].section.conditions.name)
        if row in failed:
            marked = {it.section.conditions.name for it in chart.patterns if it.list_marks([row])}
            assert uncited == len(marked - cited)
            assert blamed == set(failed[row]["algorithm"])


@parametrize("seed", range(6), nightly=range(6, 150))
def test_the_lines_of_a_random_run_follow_from_its_cells(tmp_path, seed):
    check_lines(draw_run(tmp_path, seed))


def test_that_check_finds_planted_lies(tmp_path):
    run = run_of(tmp_path / "run", trials(TEXTBOOK, **SPLIT), trials("raft", **ISOLATED), trials("ring", **CRASH))
    check_lines(run)
    lies = {
        "all but Raft": "Bully and Ring",
        "but Raft": "four",
        "had split": "sometimes had split",
        "Leader isolated for 1 s": "Leader crash",
        "200 ms": "100 ms",
    }
    for truth, lie in lies.items():
        with pytest.raises(AssertionError):
            check_lines(run, lambda text, truth=truth, lie=lie: text.replace(truth, lie))


@pytest.mark.parametrize(
    ("raft", "who", "rest"),
    [
        (ISOLATED, "all but Raft", "."),
        (CRASH, "Bully, Ring and Lamport", ".\nLeader isolated for 1 s: not tested for Raft."),
        (ISOLATED | {"overlap_s": [0.0, 0.02]}, "Bully, Ring and Lamport", "; Raft sometimes had a stale leader."),
    ],
    ids=["survives", "was spared", "has a stale leader"],
)
def test_only_one_that_kept_one_leader_in_the_partition_is_excepted(tmp_path, raft, who, rest):
    said = say(tmp_path, trials(TEXTBOOK, **SPLIT), trials("raft", 2, **raft))
    assert said["Uniqueness"] == f"Leader isolated for 1 s: {who} had split brain{rest}"


def test_split_brain_without_a_fault_is_not_hidden_by_a_partition(tmp_path):
    said = say(tmp_path, trials(TEXTBOOK, **SPLIT), trials("bully", overlap_s=[0.0, 0.1], n=4))
    assert said["Uniqueness"].endswith("\nFirst election, 4 nodes: Bully sometimes had split brain.")


def test_a_stale_leader_does_not_stand_in_for_split_brain(tmp_path):
    said = say(tmp_path, trials(["bully", "raft"], **SPLIT), trials("raft", **CRASH, violations=1))
    assert said["Uniqueness"].endswith("\nLeader crash: Raft had split brain.")


def test_uniqueness_counts_the_patterns_that_it_does_not_name(tmp_path):
    pauses = [trials(**SPLIT | {"fault": f"pause:leader,for={time}", "overlap_s": 0.1}) for time in ("1s", "2s")]
    said = say(tmp_path, trials(**SPLIT), *pauses, trials(**CRASH))
    assert said["Uniqueness"].splitlines() == [
        "Leader isolated for 1 s: Bully had split brain.",
        "Two leaders also occurred under two other patterns.",
    ]


def test_the_messages_are_means_at_the_largest_size_that_has_all_algorithms(tmp_path):
    groups = [trials(["bully", "ring"], n=4, messages=[3, 4]), trials("bully", n=16, messages=999)]
    groups += [trials("bully", messages=[10, 10, 40]), trials("ring", messages=128), trials("raft", **FAILED)]
    said = say(tmp_path, *groups, trials(TEXTBOOK[:2], **CRASH, messages=5))
    assert said["Messages"] == (
        "First election, all nodes start: 20 (Bully) to 128 (Ring) among 8 nodes; no count for Raft."
    )


def test_without_a_first_election_the_messages_are_those_of_a_fault(tmp_path):
    assert say(tmp_path, trials(**CRASH, messages=7))["Messages"].startswith(
        "Leader crash, all nodes notice: 7 (Bully)"
    )


def test_fault_tolerance_names_its_size_if_several_ran(tmp_path):
    said = say(tmp_path, trials(**CRASH, n=4), trials(**CRASH, n=8))
    assert said["Fault tolerance"] == "Leader crash: 200 ms (Bully) of downtime among 8 nodes."


def test_fault_tolerance_skips_a_fault_that_cost_no_leader(tmp_path):
    said = say(tmp_path, trials(fault="crash:f1", **served(0.0)), trials(**ISOLATED))
    assert said["Fault tolerance"] == "Leader isolated for 1 s: 200 ms (Bully) of downtime."


@pytest.mark.usefixtures("no_figures")
@pytest.mark.parametrize(
    ("faults", "title"),
    [
        (["crash:leader,for=50ms", "crash:leader,followers=1"], "Leader and 1 follower crash"),
        (["crash-recover:after=50ms", "pause:leader,for=2s"], "Leader paused for 2 s"),
        (["pause:leader,for=100ms", "crash:f1", "pause:leader,for=2s"], "Leader paused for 2 s"),
        (["crash:leader,for=50ms"], "Crash and recovery after 50 ms"),
    ],
)
def test_a_fault_that_is_brief_or_causes_no_messages_leads_only_if_there_is_no_other(tmp_path, faults, title):
    options = {"algorithms": "bully", "nodes": 5, "trials": 1, "seed": 1, "engine": "simulate"}
    said = dict(list_findings(api.run(profile="default", faults=faults, out=tmp_path / "run", **options).textbook))
    assert [said[topic].partition(":")[0] for topic in ("Messages", "Fault tolerance")] == [title, title]


def test_values_that_leave_out_failed_first_elections_say_so(tmp_path):
    groups = trials("bully", 4, messages=30), trials("ring", 2, messages=20), trials("ring", 2, **FAILED)
    book = run_of(tmp_path / "run", *groups).textbook
    assert dict(list_findings(book))["Messages"].endswith(
        "20 (Ring) to 30 (Bully) among 8 nodes; this leaves out the failed trials of Ring (no leader in 2 of 4)."
    )
    assert [it.second for it in make_overview(book).grid.columns[-1].entries] == ["", "no leader in 2 of 4"]


@pytest.mark.parametrize(("always", "sometimes", "size"), [(8, 5, ""), (5, 8, ", 5 nodes")])
def test_split_brain_in_every_trial_outweighs_a_longer_one_in_some(tmp_path, always, sometimes, size):
    groups = trials("bully", 2, n=always, **SPLIT), trials(n=sometimes, **SPLIT | {"overlap_s": [0.0, 0.9]})
    assert say(tmp_path, *groups)["Uniqueness"] == f"Leader isolated for 1 s{size}: Bully had split brain."


def test_each_kind_of_two_leaders_has_its_cell(tmp_path):
    kinds = {
        "bully": ({"overlap_s": [0.021, 0.842]}, "842", Mark.TWO_LEADERS),
        "ring": ({"overlap_s": [0.5, 0.0], "leaders": [1, 2]}, "to the end", Mark.TWO_LEADERS),
        "lamport": ({"overlap_s": 0.5, "verdict": "split"}, "≥ 500", Mark.TWO_LEADERS),  # an older row
        "raft": ({"violations": 1}, "same term", Mark.TWO_LEADERS),
        "paxos": ({"overlap_s": 0.5}, "500", Mark.STALE_LEADER),
        "franklin": ({"failover_s": None}, "not tested", None),
        "peterson": ({}, "–", None),
    }
    run = run_of(tmp_path / "run", *(trials(name, **ISOLATED | own) for name, (own, *_) in kinds.items()))
    (pattern,) = make_pattern_chart(run.textbook).patterns
    cells = pattern.cells[Property.UNIQUENESS]
    assert {name: (it.text, it.mark) for name, it in cells.items()} == {name: it[1:] for name, it in kinds.items()}


def test_another_size_is_shown_only_if_it_adds_a_mark(tmp_path):
    run = run_of(
        tmp_path / "run",
        trials("bully", n=[3, 5, 8], **SPLIT),
        trials("ring", n=[3, 5, 8], **ISOLATED, overlap_s=[0.5, 0.0, 0.0]),
    )
    assert [pattern.section.n for pattern in make_pattern_chart(run.textbook).patterns] == [8, 3]
