"""Say whether the release that wrote a baseline would have run a case.

An upgrade must not fail unchanged code. So a case that only a later release runs is reported, and
fails only under `--update`.
"""

from collections.abc import Mapping

from bench.regress.baseline import Entry, algorithm_label, identity_of
from bench.regress.worst_cases import WORST_FOUND

WORST_CASES_SCHEMA = 6  # of 0.5.0, the first release that searched for worst cases
NEW_CASES_SCHEMA = 9  # of 0.9.0, the first whose gate ran sampled cases that the baseline lacked

# The cases that 0.9.0 did not have. Only append: a baseline stores how many its release knew.
# The schema cannot say that, because it rises only when rows change
ADDED_CASES = (
    " under crash:leader,followers=2 n=7",
    " under crash:leader,followers=2 with topology=complete n=7",
    " under cut:leader-f1,for=100ms n=6",
    " under cut:leader-f1,for=100ms heartbeats n=6",
    " under cut:leader-f1,for=100ms with ids=fixed n=5",
    " under cut:leader-f1,for=100ms with topology=complete n=7",
    " under cut:leader-f1,for=100ms heartbeats with topology=complete n=7",
    " under crash:leader+crash:random=1,within=5ms n=7",
    " under crash:leader+crash:random=1,within=5ms with topology=complete n=7",
    " under crash:leader+crash:random=1,within=15ms n=7",
    " under crash:leader+crash:random=1,within=15ms with topology=complete n=7",
    " under crash:leader+crash-at:any,nth=1,node=3 n=7",
    " under crash:leader+crash-at:any,nth=1,node=3 n=9",
    " under crash:leader+crash-at:any,nth=1,node=3 with topology=complete n=7",
    " under duplicate:0.9 n=5",
)


def would_have_run(known: Mapping[str, Entry], case: str) -> bool:
    """Return whether the release that wrote an algorithm's entries would run a case of it today.

    `known` holds the entries of the baseline. `case` is a full name with the label, such as
    `bully under none n=4`, of any kind: exact, sampled or worst. If the result is False, a failure
    of the case must be reported, but may fail the gate only under `--update`.

    The result is True for an algorithm without entries, since no upgrade lies behind it.
    """
    label = algorithm_label(case)
    if case in known or label not in map(algorithm_label, known):
        return True
    name = case.removeprefix(label)
    identity = identity_of(known, label)
    if " under " in name and identity.schema < NEW_CASES_SCHEMA:
        return False
    if name.startswith(WORST_FOUND) and identity.schema < WORST_CASES_SCHEMA:
        return False
    return name not in ADDED_CASES[identity.added_cases :]
