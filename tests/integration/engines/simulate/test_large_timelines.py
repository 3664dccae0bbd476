"""Timelines of faults in a large simulation."""

import msgspec

from bench.engines.simulate.run_trial import Simulate
from bench.trial.network.link_sets import peers_of
from tests.helpers.timelines import plan_timeline


def test_the_record_of_a_cut_among_1000_nodes_is_small():
    scenario = plan_timeline("partition:halves,for=1ms+cut:leader/f7,for=1ms", n=1000, initiators="one")
    fired = Simulate().run(scenario).fired
    assert len(peers_of(0, fired[0].links)) == 500
    assert len(msgspec.json.encode(fired)) < 1000
