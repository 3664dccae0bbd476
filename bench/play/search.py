"""Search all positions of a game, to learn how far each one is from each goal."""

from collections import deque
from collections.abc import Callable, Iterable

from bench.play.goals import Goal

MAX_SEARCHED = 60_000  # positions, which take some 100 MB


class Search:
    """A breadth-first search from position 0.

    Parameters:
        list_next: returns the positions that follow a position.
        list_goals: returns the goals that a position reaches.
    """

    def __init__(
        self,
        list_next: Callable[[int], Iterable[int]],
        list_goals: Callable[[int], Iterable[Goal]],
    ) -> None:
        self.list_next = list_next
        self.list_goals = list_goals
        self.todo = deque[int]()
        self.seen = set[int]()
        self.predecessors: dict[int, list[int]] = {}
        # By goal: the steps from each position that is known to reach it
        self.distances: dict[Goal, dict[int, int]] = {goal: {} for goal in Goal}
        self.discover(0)

    @property
    def is_complete(self) -> bool:
        """Return whether every position has been visited."""
        return not self.todo

    @property
    def is_over(self) -> bool:
        """Return whether the search is complete or has reached `MAX_SEARCHED`."""
        return self.is_complete or len(self.seen) > MAX_SEARCHED

    def advance(self, positions: int) -> None:
        """Visit up to `positions` more positions, and compute distances at the end."""
        for _ in range(positions):
            if self.is_over:
                break
            self.visit(self.todo.popleft())
        if self.is_over:
            self.propagate_distances()

    def discover(self, number: int) -> None:
        """Queue a new position, and record the goals that it reaches."""
        self.seen.add(number)
        self.todo.append(number)
        for goal in self.list_goals(number):
            self.distances[goal][number] = 0

    def visit(self, number: int) -> None:
        """Take every step from a position."""
        for other in self.list_next(number):
            self.predecessors.setdefault(other, []).append(number)
            if other not in self.seen:
                self.discover(other)

    def propagate_distances(self) -> None:
        """Compute each position's distance to each goal, by a backward search."""
        for far in self.distances.values():
            todo = deque(far)
            while todo:
                number = todo.popleft()
                for earlier in self.predecessors.get(number, ()):
                    if earlier not in far:
                        far[earlier] = far[number] + 1
                        todo.append(earlier)

    def distances_from(self, number: int) -> dict[Goal, int | None]:
        """Return the steps from a position to each goal: -1 if unreachable, None if unknown."""
        no_way = -1 if self.is_complete and number in self.seen else None
        found = {goal: far.get(number, no_way) for goal, far in self.distances.items()}
        if number not in self.seen:  # the player is ahead of the search
            found.update(dict.fromkeys(self.list_goals(number), 0))
        return found
