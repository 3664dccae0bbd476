"""Report what a search without a violation has covered, and what it has left out."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

import msgspec

from algorithms.model import Model
from bench.errors import BadInputError
from bench.trial.scenario import allows_recovery
from bench.verify.describe_search_limits import (
    describe_fixed,
    describe_varied,
    find_reaching_options,
    find_unreached,
    omits_early_timers,
)
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.growing_attributes import describe_growth
from bench.verify.explorer.model.local_transitions import FAILURE_HANDLERS
from bench.verify.explorer.model.states import MAX_ON_LINK
from bench.verify.explorer.search import SearchResult
from bench.verify.model_check import (
    MAX_MEMORY,
    SearchSummary,
)
from bench.verify.model_variations import Variation
from bench.verify.options import (
    FAULT_BUDGETS,
    VerifyOptions,
    make_system,
)
from bench.verify.output import INDENT, Write, fold
from bench.verify.property_orders import describe_values
from bench.verify.small_graphs import searches_every_graph

SAFETY_ONLY = "liveness was not model-checked"


def describe_search(
    options: VerifyOptions,
    system: StateSpace,
    summary: SearchSummary,
    write: Write,
) -> str | None:
    """Report that no violation was found and what was covered; return the first gap, if any."""
    is_safe = not summary.missing
    gaps = list[str]()
    for head, found in summary.results:
        kept, size = describe_finding(system, found, is_safe)
        write(fold(f"{head}: {kept} ({size})"))
        gap = describe_truncation(options, found, system.never_recurs)
        if not gap and has_no_property(system):
            gap = "nodes may disagree while timers are early, so there is no property to check"
        if gap:
            write(fold(f"{INDENT}not exhausted: {gap}"))
            gaps.append(gap)
        elif is_safe:
            report_coverage(options, "exhausted:", system, write, summary.further)
    for gap in summary.missing:
        write(fold(f"{INDENT}not exhausted: {gap}"))
    return next(iter(gaps + summary.missing), None)


def has_no_property(system: StateSpace) -> bool:
    """Return whether no execution could be a violation, unless a node raises."""
    may_never_agree = system.rules.has_heartbeats and not system.rules.settles
    return may_never_agree and system.model.safety == "eventual"


def describe_truncation(
    options: VerifyOptions, found: SearchResult, never_recurs: bool = False
) -> str | None:
    """Describe why a search did not see every state; None if it did."""
    if found.growing:
        return describe_growth(found.growing)
    if found.out_of_memory:
        return f"stopped at {MAX_MEMORY / 1e9:g} GB of memory; use fewer nodes"
    if not found.exhausted and never_recurs:
        why = "the program keeps its own state, so no state recurs"
        return f"{why}; put `state` in its answers"
    if not found.exhausted:
        advice = "use fewer nodes or crashes, or a higher --limit"
        return f"stopped after {options.limit:,} states; {advice}"
    if found.truncated:
        return f"executions with more than {MAX_ON_LINK} messages on a link were left out"
    return None


def describe_finding(system: StateSpace, found: SearchResult, is_safe: bool) -> tuple[str, str]:
    """Describe what a search without violations proves, and its size."""
    size = f"{found.states:,} states, {found.steps:,} steps"
    if not found.exhausted or not is_safe:
        return "no violation so far", size
    if system.rules.isolations:
        return "safe", size
    one = "at most one leader" if system.rules.implicit else "one leader"
    if system.rules.retries:
        return f"safe, and every execution that ends has {one}", f"{size}, {found.ends:,} ends"
    if not system.rules.has_heartbeats:
        size += f", {found.ends:,} ends"
        if found.longest:
            size += f", longest execution {found.longest}"
        return f"safe, and every execution ends with {one}", size

    shown = list[str]()
    if system.model.safety != "eventual":
        shown.append("safe")
    if system.rules.settles:
        shown.append("every execution returns to one leader infinitely often")
    return ", and ".join(shown) or "no property to check", size


def report_coverage(
    options: VerifyOptions,
    how: str,
    system: StateSpace,
    write: Write,
    further: Sequence[Variation] = (),
) -> None:
    """Report what was varied and what was not, unless the same was already printed."""
    covered = fold(f"{INDENT}{how} {describe_varied(system)}")
    if further:
        words = ", ".join(variation.words for variation in further)
        covered += "\n" + fold(f"{INDENT}searched separately: {words}")
    flags = " ".join(variation.flags for variation in further)
    if searches_every_graph(system.model, system.n, options.topology):
        flags += " --topology"
    fixed = describe_fixed(system, options.ids, options.initiators, flags)
    if fixed:
        covered += "\n" + fold(f"{INDENT}not varied: {fixed}")
    if covered not in options.covered:
        options.covered.add(covered)
        write(covered)


def report_inputs(options: VerifyOptions, system: StateSpace, write: Write) -> list[str]:
    """Report which inputs were all tried, and return the limits on the others."""
    model = system.model
    inputs = dict[str, bool]()  # whether each is complete
    if searches_every_graph(model, system.n, options.topology):
        inputs["every tree" if model.topology == "tree" else "every connected graph"] = True
    elif model.is_on_graph:
        inputs["only one graph"] = False
    if model.identity == "unique" and (options.ids != "all" or options.walks):
        inputs[f"the model checker had only the ids {','.join(map(str, system.ids))}"] = False
    inputs |= describe_values(options, system.scenario.algorithm, system.n)
    for words in filter(inputs.get, inputs):
        write(fold(f"{INDENT}covered: {words}"))
    return [words for words, is_complete in inputs.items() if not is_complete]


def list_limits(summary: SearchSummary) -> Iterator[str]:
    """Yield the combinations of faults, properties and terms that a PASS does not cover."""
    if summary.further:
        yield "the model checker added further faults one kind at a time"
    if gap := describe_liveness_gap(summary.system):
        yield gap
    if summary.last_term is not None:
        terms = f"exhaustive up to term {summary.last_term}"
        if summary.walked_term > summary.last_term:
            terms += f", random walks up to term {summary.walked_term}"
        yield terms
    for words in summary.sampled:
        yield f"only sampled: {words}"


def describe_safety_limit(model: Model) -> str | None:
    """Say that a model's safety property leaves room for split brain, unless it does not."""
    if model.safety == "lease":
        return None
    if model.safety == "eventual":
        return "split brain is not ruled out: the model demands one leader only in the end"
    return "split brain is not ruled out: the leaders of different elections may overlap"


def describe_typed_limits(options: VerifyOptions) -> str | None:
    """Name the options that ask for faults, since they also keep further steps from adding more."""
    has_further_steps = options.timelines or not (options.walks or options.schedule is not None)
    faults = filter(options.get_limit, FAULT_BUDGETS)
    flags = " ".join(f"--{it.replace('_', '-')} {options.get_limit(it)}" for it in faults)
    if not flags or not has_further_steps:
        return None
    return f"no step went beyond {flags}; without that, further steps may inject more"


def describe_liveness_gap(system: StateSpace) -> str | None:
    """Say where a search has checked only safety, if it has."""
    if system.rules.isolations:
        return SAFETY_ONLY
    if not system.rules.has_heartbeats:
        return None
    if not system.rules.settles:
        return SAFETY_ONLY
    if not omits_early_timers(system):
        return None
    untimely = "late messages" if system.rules.is_lease else "early timers"
    return f"liveness was model-checked only without {untimely}"


def report_unreached(
    options: VerifyOptions, system: StateSpace, reached: set[str], write: Write
) -> str | None:
    """Report what no execution reached; return what no option explains, if anything."""
    head = f"{system.scenario.algorithm}  n={system.n}"
    missing = find_unreached(system, reached)
    if not missing:
        return None
    elsewhere = find_reaching_options(missing, list_neighbouring_systems(options, system))
    for flags in dict.fromkeys(elsewhere.values()):
        names = ", ".join(name for name, words in elsewhere.items() if words == flags)
        write(fold(f"{INDENT}not reached here, but with {flags}: {names}"))
    never = [name for name in missing if name not in elsewhere]
    if not never:
        return None
    gap = f"this was never reached: {', '.join(never)}"
    if system.model.failures == "none" and set(never) & set(FAILURE_HANDLERS):
        gap += '; with failures="none" the suite handles crashes, so declare failures="crash"'
    write(fold(f"{head}: {gap}"))
    return gap


def list_neighbouring_systems(
    options: VerifyOptions, system: StateSpace
) -> Iterator[tuple[str, StateSpace]]:
    """Yield the system under each single other option that might reach more."""
    name = system.scenario.algorithm
    for n in (system.n + 1, system.n + 2):
        with suppress(BadInputError):  # not every graph has a node more
            yield f"-n {n}", make_system(options, name, tuple(range(1, n + 1)))

    crashes = max(1, options.crashes)
    others: dict[str, dict[str, Any]] = {
        "--crashes 1": {"crashes": crashes},
        "--late-timers": {"late": True, "epochs": 2},
    }
    if allows_recovery(system.node_class):
        others["--recoveries 1"] = {"crashes": crashes, "recoveries": 1}
    if system.model.channels == "lossy":
        others["--losses 1"] = {"losses": 1}
    given = options.parameters.get(name, {})
    for option, parameter in system.node_class.parameters.items():
        for text in parameter.variants:
            parameters = {name: given | {option: text}}
            others[f"--param {name}.{option}={text}"] = {"parameters": parameters}
    for words, changes in others.items():
        other = msgspec.structs.replace(options, **changes)
        yield words, make_system(other, name, system.ids)
