# measure_ballot.py
import json

import ballot
from election_bench import AsyncioNode


class Ballot(AsyncioNode):
    heartbeat_s = ballot.BEAT
    timeout_s = ballot.PATIENCE
    kinds = ("ask", "vote")
    periodic = ("beat",)

    async def main(self):
        self.member = ballot.Member(self.host, self.peers)
        await self.member.run()

    def status(self):
        return self.member.leader, self.member.term

    def kind(self, data):
        return json.loads(data)["kind"]
