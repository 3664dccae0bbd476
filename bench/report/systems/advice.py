"""Recommend a lock or lease for a service, from the real systems of a run or a stored one."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import pandas as pd

from bench._support.shell_commands import format_command
from bench.report.data.ranking import tied_for_best
from bench.report.data.results import Results
from bench.report.systems.claims import Advice, Claim, NotFaster, NotRecommended
from bench.report.systems.recipe_rating import (
    TOO_FEW_CRASHES,
    TOO_FEW_PAUSES,
    choose_recipe,
    format_stored,
    load_stored,
    rate_recipes,
)

SERVICE_QUESTION = "Which election should my service use?"


# Commands that measure what an answer lacks
SERVICE_FAULTS = "leader-crash,pause:leader"
SERVICE_RUN = ("run", "-a", "etcd-lease,redis-lock", "-n", 3, "-f", SERVICE_FAULTS)


class AnsweredQuestion(NamedTuple):
    """A question and its answer."""

    question: str
    sentence: str
    command: str = ""  # measures what the answer lacks, if it lacks anything
    claims: tuple[Claim, ...] = ()  # what the sentence says


def has_locks(results: Results) -> bool:
    """Return whether a run has measured a lock or a lease, and so can give advice on them."""
    return not results.systems.trials.empty and not rate_recipes(results).empty


def answer_service(results: Results) -> AnsweredQuestion:
    """Recommend the recipe with the shortest outage after a crash or a pause.

    Only recipes without an objection qualify. Of those not clearly slower, the one with the fewest
    requests wins. A run without recipes is answered from a stored one.
    """
    recipes = rate_recipes(results)
    source = ""
    if recipes.empty:
        stored = load_stored()
        if stored is None:
            text = "This run has no lock or lease that can be compared, and none is stored"
            return AnsweredQuestion(SERVICE_QUESTION, text, format_command(*SERVICE_RUN))
        recipes = rate_recipes(stored)
        source = f" (stored comparison {format_stored(stored)})"

    refused: list[NotRecommended] = []
    for reason, rows in recipes[recipes["against"] != ""].groupby("against"):
        refused.append(NotRecommended(tuple(map(str, rows.index)), str(reason)))
    left = recipes[recipes["against"] == ""]
    if left.empty:
        text = _format_no_recommendation(refused, source)
        return AnsweredQuestion(SERVICE_QUESTION, text, claims=tuple(refused))

    near = left.loc[tied_for_best(left)]
    chosen = choose_recipe(left)
    claims: list[Claim] = [_advise(chosen, source, near.loc[chosen].to_dict())]
    if len(near) > 1:
        claims.append(NotFaster(tuple(map(str, near.index.drop([chosen])))))
    claims += refused
    text = "; ".join(claim.words for claim in claims)
    return AnsweredQuestion(SERVICE_QUESTION, text, claims=tuple(claims))


def _format_no_recommendation(refused: Sequence[NotRecommended], source: str) -> str:
    """Say why no recipe qualifies, and which options measure the trials that are missing."""
    sentences = [f"No recommendation{source}"]
    sentences += [f"{claim.format_names('and')}: {claim.reason}" for claim in refused]
    if any(claim.reason in (TOO_FEW_CRASHES, TOO_FEW_PAUSES) for claim in refused):
        sentences.append(f"For the missing trials, run with -f {SERVICE_FAULTS} -t 3")
    return ". ".join(sentences)


def _advise(name: str, source: str, recipe: dict[Any, Any]) -> Advice:
    """Build the advice for a recipe from its row of `rate_recipes`."""
    return Advice(
        name=name,
        source=source,
        n=recipe["n"],
        crash=recipe["crash"],
        hang=recipe["hang"],
        pause=recipe["pause"],
        crashes=recipe["crashes"],
        hangs=recipe["hangs"],
        requests=recipe["requests"],
        late=None if pd.isna(recipe["late"]) else int(recipe["late"]),
        faults=recipe["faults"],
        split_brains=recipe["split_brains"],
        trials=recipe["trials"],
        overlap=recipe["overlap"],
    )
