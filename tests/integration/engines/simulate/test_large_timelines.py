"""Timelines of faults in a large simulation."""

import msgspec

from bench.engines.simulate.run_trial import Simulate
from bench.trial.network.link_sets import peers_of
from tests.helpers.nightly import parametrize
from tests.helpers.timelines import plan_timeline


@parametrize("n", [200], nightly=[1000])
def test_the_record_of_a_cut_among_many_nodes_is_small(n):
    scenario = plan_timeline("partition:halves,for=1ms+cut:leader/f7,for=1ms", n=n, initiators="one")
    fired = Simulate().run(scenario).fired
    assert len(peers_of(0, fired[0].links)) == n // 2
    assert len(msgspec.json.encode(fired)) < 1000
