"""Slices hand out the same events as a plain heap, in the same order."""

import random
from bisect import insort
from heapq import heappop, heappush
from itertools import islice

import pytest

from bench.engines.simulate.calendar_queue import CalendarQueue


def draw_wait(rng: random.Random, hop: int) -> int:
    """Mostly a hop; sometimes no time, the same time as others, or far longer than any limit."""
    if rng.random() < 0.9:
        return rng.randint(1, hop)
    return rng.choice([0, hop, 3 * hop, 10**30])


@pytest.mark.parametrize("seed", range(60))
def test_events_come_in_the_order_of_a_heap(seed: int) -> None:
    rng = random.Random(seed)
    hop = rng.choice([1, 50, 1000, 10**6])
    known_hop = rng.choice([0, hop, hop, hop])
    limit = rng.choice([hop // 3, 2 * hop, 1000 * hop])
    children = rng.choice([(0, 1), (0, 1, 1, 1), (0, 1, 2, 3)])  # events become fewer, or more
    added = rng.choice([0, 1, 200, 3000])
    left = [(draw_wait(rng, hop), order) for order in range(added)]
    heap = sorted(left)

    # It is interrupted twice, and goes on with what is left
    for most in (1, 700, 4000):
        slices = CalendarQueue(left, known_hop, limit)
        handed_out = 0
        for now, order in islice(slices, most):
            assert (now, order) == heappop(heap)
            assert now <= limit
            handed_out += 1
            for _ in range(rng.choice(children)):
                added += 1
                event = (now + draw_wait(rng, hop), added)
                slices.add(event)
                heappush(heap, event)
        left = slices.take_all()
        assert sorted(left) == sorted(heap)
        assert handed_out == most or all(time > limit for time, _ in left)


def test_many_events_wait_in_slices_and_the_last_ones_in_a_heap() -> None:
    rng = random.Random(1)
    slices = CalendarQueue([(rng.randint(1, 10**6), order) for order in range(10_000)], 10**6, 10**12)
    for order in range(1, 10):
        slices.add((10**9 * order, -order))
    ways = [slices.put for _ in slices]
    assert ways.count(insort) > 9_900
    assert ways[-1] is heappush
