"""A service that elects its leader by majority vote, over UDP. It knows nothing of election-bench.

Start it on each machine: python ballot.py HOST PEER,PEER,...
"""

import asyncio
import json
import random
import sys
import time

PORT = 9400
BEAT = 0.05  # seconds
PATIENCE = (0.3, 0.6)


class Member(asyncio.DatagramProtocol):
    def __init__(self, host, peers):
        self.host = host
        self.peers = peers
        self.term = 0
        self.leader = None
        self.choice = None
        self.votes = set()
        self.wait()

    def wait(self):
        self.deadline = time.monotonic() + random.uniform(*PATIENCE)

    def send(self, kind, hosts):
        data = json.dumps({"kind": kind, "term": self.term}).encode()
        for host in hosts:
            self.transport.sendto(data, (host, PORT))

    def enter(self, term):
        self.term = term
        self.leader = None
        self.choice = None
        self.votes = set()

    def datagram_received(self, data, address):
        message = json.loads(data)
        sender, _ = address
        if message["term"] > self.term:
            self.enter(message["term"])
        if message["term"] < self.term:
            return
        if message["kind"] == "beat":
            self.leader = sender
            self.wait()
        elif message["kind"] == "ask" and self.choice in (None, sender):
            self.choice = sender
            self.wait()
            self.send("vote", [sender])
        elif message["kind"] == "vote":
            self.count(sender)

    def count(self, voter):
        self.votes.add(voter)
        if self.leader is None and 2 * len(self.votes) > len(self.peers) + 1:
            self.leader = self.host

    async def run(self):
        loop = asyncio.get_running_loop()
        self.transport, _ = await loop.create_datagram_endpoint(lambda: self, (self.host, PORT))
        while True:
            if self.leader == self.host:
                self.send("beat", self.peers)
            elif time.monotonic() > self.deadline:
                self.enter(self.term + 1)
                self.choice = self.host
                self.count(self.host)
                self.wait()
                self.send("ask", self.peers)
            await asyncio.sleep(BEAT)


if __name__ == "__main__":
    asyncio.run(Member(sys.argv[1], sys.argv[2].split(",")).run())
