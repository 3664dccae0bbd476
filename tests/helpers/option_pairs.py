"""Find out whether an option or a fault changes a planned trial."""

from typing import Any, NamedTuple

from bench._support.host.platforms import IS_LINUX
from bench.errors import BadInputError
from bench.runs.options.settings import make_settings
from bench.runs.plan.trial_numbering import Schedule
from bench.trial.faults.planner import make_plan
from tests.helpers.option_values import OPTION_VALUES

# Each takes a small whole number
FAULT_FORMS = (
    *(
        "none:for={}s",
        "observe:for={}s",
        "crash:rank={}",
        "cascade:{}",
        "crash-at:any,nth={}",
        "crash-recover:after={}s",
    ),
    *(
        "rolling:every={}s",
        "pause:leader,for={}s",
        "slow:node=1,factor={}",
        "partition:halves,for={}s",
        "cut:leader-f1,for={}s",
    ),
    *(
        "loss:0.{}",
        "delay:{}ms",
        "write:{}ms",
        "drift:0.{}",
        "duplicate:0.{}",
        "reorder:0.{}",
        "false-suspicion:for={}s",
        "churn:rate={}0",
    ),
    "strike:crash,at={}s",
    "random-pauses:length={}ms,every=1s,for=2s",
)
# The same for recipes; real systems take some of them
RECIPE_FAULT_FORMS = (
    *("none:for={}s", "rolling-update:every={}s", "starve:0.{}", "clock:leader,ahead={}s", "service-crash:for={}s"),
    *("service-pause:for={}s", "service-cut:for={}s", "service-split:for={}s", "pause:leader,for={}s"),
    *("partition:leader-alone,for={}s", "delay:{}ms", "strike:crash,at={}s"),
)
BASE = {"algorithms": "bully,raft", "nodes": "8", "faults": "none", "trials": "1", "engine": "simulate"}


class Target(NamedTuple):
    """What a run measures, and the options and faults that are tried on it."""

    base: dict[str, str]
    values: dict[str, tuple[str, str]]
    forms: tuple[str, ...]
    accepted: set[str]  # the options that it does not refuse

    @property
    def runs_algorithms(self) -> bool:
        return "engine" in self.base


def real_target(name: str, parameter: str) -> Target:
    values = OPTION_VALUES | {"nodes": ("3", "5"), "param": (f"{name}.{parameter}0", f"{name}.{parameter}5")}
    base = {"algorithms": name, "nodes": "3", "faults": "none", "trials": "1"}
    return Target(base, values, RECIPE_FAULT_FORMS, {"nodes", "seed", "horizon", "param"})


TARGETS = {
    "simulate": Target(BASE, OPTION_VALUES, FAULT_FORMS, {*OPTION_VALUES}),
    "processes": Target(BASE | {"engine": "processes"}, OPTION_VALUES, FAULT_FORMS, {*OPTION_VALUES} - {"cores"}),
    "recipe": real_target("etcd-lease", "ttl=1"),
    "system": real_target("etcd", "election=200"),
}
if not IS_LINUX:
    del TARGETS["recipe"], TARGETS["system"]


def understand(target: Target, options: dict[str, Any]) -> list[object] | None:
    """Return what determines each trial, with the plan of the faults instead of their text; None if refused."""
    if "topology" in options and target.runs_algorithms:
        options = options | {"algorithms": "bully,raft,flood_max"}
    try:
        settings = make_settings(target.base | options, "")
    except BadInputError:
        return None
    schedule = Schedule(settings, {"delta": {"8": 0.05, "9": 0.05}})
    found = list[object]()
    for trial in schedule.pick(range(len(schedule))):
        scenario = trial.scenario
        plan = scenario.plan if target.runs_algorithms else make_plan(scenario.faults, scenario.ids, (), 0, 0)
        found += [getattr(scenario, name) for name in scenario.__struct_fields__ if name != "faults"]
        found += [[(it.action, it.at) for it in plan.injections], plan.link_faults, plan.crash_point, plan.drift]
    return found


def is_dropped(target: Target, name: str, values: tuple[str, str], others: dict[str, str]) -> bool:
    one = understand(target, others | {name: values[0]})
    return one is not None and one == understand(target, others | {name: values[1]})
