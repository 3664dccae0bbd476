"""An asyncio election that opens a connection for each request, and keeps its vote in a file."""

import asyncio
import os
import pickle
import random
from dataclasses import dataclass
from pathlib import Path

from election_bench import AsyncioNode

PORT = 7100
STATE = {"term": 0, "choice": None, "leader": None}  # one for each node


@dataclass
class Request:
    kind: str
    term: int
    sender: str


class Vote(AsyncioNode):
    heartbeat_s = 0.05
    timeout_s = (0.3, 0.6)
    kinds = ("ask",)
    periodic = ("beat",)

    async def main(self):
        self.file = Path(self.directory, "vote")
        if self.file.exists():
            STATE["term"], STATE["choice"] = pickle.loads(self.file.read_bytes())
        self.heard = asyncio.Event()
        await asyncio.start_server(self.answer, self.host, PORT)
        while True:
            self.heard.clear()
            try:
                async with asyncio.timeout(random.uniform(*self.timeout_s)):
                    await self.heard.wait()
            except TimeoutError:
                await self.campaign()

    def remember(self, term, choice):
        STATE.update(term=term, choice=choice, leader=None)
        self.file.with_suffix(".new").write_bytes(pickle.dumps((term, choice)))
        os.replace(self.file.with_suffix(".new"), self.file)

    async def campaign(self):
        self.remember(STATE["term"] + 1, self.host)
        if not await self.has_majority("ask"):
            return
        STATE["leader"] = self.host
        while STATE["leader"] == self.host:
            holds, _ = await asyncio.gather(self.has_majority("beat"), asyncio.sleep(self.heartbeat_s))
            if not holds and STATE["leader"] == self.host:
                STATE["leader"] = None

    async def has_majority(self, kind):
        request = Request(kind, STATE["term"], self.host)
        count = 1
        for answer in asyncio.as_completed([self.ask(peer, request) for peer in self.peers]):
            count += await answer
            if 2 * count > self.n:
                return request.term == STATE["term"]
        return False

    async def ask(self, peer, request):
        try:
            async with asyncio.timeout(0.25):
                reader, writer = await asyncio.open_connection(peer, PORT)
                try:
                    writer.write(pickle.dumps(request))
                    writer.write_eof()
                    return await reader.read() == b"yes"
                finally:
                    writer.close()
        except OSError:
            return False

    async def answer(self, reader, writer):
        try:
            data = await reader.read()
        except OSError:
            return
        if data:
            writer.write(b"yes" if self.accepts(pickle.loads(data)) else b"no")
        writer.close()

    def accepts(self, request):
        assert isinstance(request, Request)
        if request.term > STATE["term"]:
            self.remember(request.term, None)
        if request.term < STATE["term"]:
            return False
        if request.kind == "beat":
            STATE["leader"] = request.sender
        elif STATE["choice"] in (None, request.sender):
            self.remember(request.term, request.sender)
        else:
            return False
        self.heard.set()
        return True

    def status(self):
        return STATE["leader"], STATE["term"]

    def kind(self, data):
        return None if data in (b"yes", b"no") else pickle.loads(data).kind
