"""The laws of the link delay hold on real processes as in the simulator."""

import pytest

from bench.engines.processes.collect.build_execution import make_execution
from bench.engines.processes.collect.merge_logs import merge_events
from bench.trial.row import make_row
from tests.core.engines import test_link_delay as laws


@pytest.fixture
def run(engine):
    """Return a function that runs a trial on real processes, and returns its row and its events."""

    def run_trial(fault, algorithm="bully"):
        scenario = laws.make_scenario(fault, algorithm)
        observation = engine.observe(scenario)
        row, _ = make_row(make_execution(observation, scenario), scenario, "", 0, 0, engine.name)
        return row, list(merge_events(observation, scenario))

    return run_trial


@pytest.mark.parametrize("fault", laws.EXAMPLES)
def test_no_message_comes_before_its_delay_and_each_outlives_its_sender(run, fault):
    laws.test_no_message_comes_before_its_delay_and_each_outlives_its_sender(run, fault)


def test_a_crash_in_a_broadcast_leaves_a_partial_broadcast(run):
    laws.test_a_crash_in_a_broadcast_leaves_a_partial_broadcast(run)


def test_a_node_that_recovers_keeps_its_link_faults(run):
    laws.test_a_node_that_recovers_keeps_its_link_faults(run)


@pytest.mark.timing(reason="the successor must be elected before the pause ends")
def test_a_leader_that_steps_down_as_it_wakes_causes_no_split_brain(run):
    laws.test_a_leader_that_steps_down_as_it_wakes_causes_no_split_brain(run)
