"""Say in a few words how each built-in algorithm works, for its row of the overview."""

from collections.abc import Iterable
from dataclasses import replace

from bench.report.data.grouping import Variant
from bench.report.table.grids import Definition
from bench.trial.format_names_and_units import join_names
from bench.trial.labels import NAMED_OPTIONS, label_options
from bench.trial.parameter_units import split_parameters

IDEAS = {
    "bully": "the highest id wins",
    "ring": "collects all ids around a ring",
    "lamport": "asks all; the highest initiator wins",
    "chang_roberts": "a ring forwards only higher ids",
    "randomized": "the highest random number wins",
    "lelann": "each candidate's id goes all the way round",
    "hirschberg_sinclair": "probes twice as far in each phase",
    "franklin": "only local maxima stay candidates",
    "dolev_klawe_rodeh": "local maxima, on a one-way ring",
    "peterson": "compares with each neighbour in turn",
    "higham_przytycka": "envelopes drop out when they meet",
    "itai_rodeh": "draws random numbers instead of ids",
    "raft": "a majority votes",
    "zookeeper_fle": "adopts the best vote until a majority agrees",
    "paxos": "a majority promises to the highest ballot",
    "viewstamped": "replicas lead in turn, by view number",
    "omega": "trusts the best node whose heartbeats arrive",
    "afek_gafni": "candidates capture nodes one by one",
    "invitation": "groups merge under one coordinator",
    "sublinear": "a few candidates ask random referees",
    "echo_extinction": "higher waves replace lower ones",
    "flood_max": "floods the highest id in rounds",
}
VARIANT_IDEAS = {("lamport", "clock"): "the highest logical clock wins"}
# The options that change how an algorithm works, and not only when
OPTIONS = {
    ("bully", "suspects=ask"): "a wait for dead nodes",  # the default, but not that of `make bench`
    ("bully", "suspects=skip"): "no wait for dead nodes",
    ("bully", "victory=wait"): "a wait before leading",
    ("bully", "coordinator=lower"): "announcements only to lower ids",
    ("lamport", "mode=collect"): "an appointed winner",
    ("chang_roberts", "variant=relay"): "only initiators competing",
    ("randomized", "redraw=all"): "all redrawing after a tie",
    ("raft", "pre_vote=on"): "PreVote",
    ("raft", "check_quorum=on"): "CheckQuorum",
    ("omega", "senders=leader"): "heartbeats from the leader only",
}
OPTION_MEANINGS = {
    "PreVote": "a candidate first asks if it can win",
    "CheckQuorum": "a leader without a majority resigns",
}


RERUN_MARK = "*"


def mark_rerun(label: str, is_rerun: bool) -> str:
    """Return the label of a row, with a mark if the suite reruns its algorithm after a fault."""
    return label + RERUN_MARK if is_rerun else label


def explain_reruns(labels: Iterable[str]) -> list[str]:
    """Return the note on that mark, if one of some labels has it."""
    note = "Handles no failure itself: the suite reruns it among nodes that seem alive."
    return [f"{RERUN_MARK} {note}"] if any(RERUN_MARK in label for label in labels) else []


def list_options(variant: Variant) -> list[str]:
    """List in words the `OPTIONS` with which an algorithm ran, whether or not they were given."""
    declared = variant.built_in.parameters if variant.built_in else {}
    values = {name: it.default for name, it in declared.items()}
    values |= split_parameters(variant.parameters)
    used = {(variant.algorithm, f"{name}={value}") for name, value in values.items()}
    return [words for option, words in OPTIONS.items() if option in used]


def describe_idea(variant: Variant) -> str | None:
    """Return the idea of a built-in algorithm, and the options that define it."""
    named = variant.named
    idea = VARIANT_IDEAS[variant.algorithm, named.value] if named else IDEAS.get(variant.algorithm)
    options = list_options(variant)
    return f"{idea}, with {join_names(options)}" if options else idea


def label_with_options(variant: Variant) -> str:
    """Return a label with the options that have a name, as in `Raft + PreVote`."""
    named = NAMED_OPTIONS.get(variant.algorithm, {})
    others = [word for word in variant.settings.split(",") if word.partition("=")[0] not in named]
    label = replace(variant, settings=",".join(others)).label
    return label_options(label, variant.algorithm, split_parameters(variant.parameters))


def explain_options(ideas: Iterable[str]) -> list[str]:
    """Say what the options in some ideas mean."""
    text = " ".join(ideas)
    used = [option for option in OPTION_MEANINGS if option in text]
    return [Definition.of(option, f"{option}: {OPTION_MEANINGS[option]}.") for option in used]
