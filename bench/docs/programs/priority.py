# priority.py: Raft with NuRaft's priorities. A candidate must reach a target priority, which falls
# by a fifth at each further timeout without a leader. A server with priority 0 never leads
from election_bench import Id, Raft, per_node


class Priority(Raft):
    priority: float = per_node(1, "how much this server is preferred as the leader")

    def init(self) -> None:
        super().init()
        self.priorities = self.view.of_neighbours("priority")
        self.reset_target()

    def reset_target(self) -> None:
        self.target = max([1, self.priority, *self.priorities.values()])
        self.timed_out = False

    def heard_from_leader(self, leader: Id, payload: None) -> None:
        self.reset_target()

    def wants_candidacy(self) -> bool:
        if self.timed_out:
            self.target = max(1, 0.8 * self.target)
        self.timed_out = True
        return self.priority >= self.target

    def supports_candidate(self, candidate: Id, payload: None) -> bool:
        return self.priorities[candidate] >= self.target
