"""The mean cost of ZooKeeper's election in larger clusters."""

import pytest

from tests.core.algorithms import test_quorum as sample


@pytest.mark.parametrize(("n", "mean"), [(5, 45.67), (8, 152.2), (16, 811.37)])
def test_the_mean_of_zookeeper_is_that_of_chang_roberts_in_disguise(n, mean):
    sample.test_the_mean_of_zookeeper_is_that_of_chang_roberts_in_disguise(n, mean)
