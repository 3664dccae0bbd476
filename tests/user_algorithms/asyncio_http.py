"""An election on aiohttp: every node polls the higher ones, and follows the highest that answers."""

import asyncio

import aiohttp
from aiohttp import web
from election_bench import AsyncioNode, replace


class Highest(AsyncioNode):
    model = replace(AsyncioNode.model, failures="crash", safety="eventual")
    heartbeat_s = 0.1
    timeout_s = 0.5

    async def main(self):
        app = web.Application()
        app.router.add_get("/alive", self.answer)
        runner = web.AppRunner(app)
        await runner.setup()
        await web.TCPSite(runner, self.host, 8080).start()
        # It is never closed, as in many services
        self.session = aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=0.2))
        while True:
            alive = await asyncio.gather(*(self.poll(peer) for peer in self.peers if peer > self.host))
            self.leader = max([self.host, *alive])
            await asyncio.sleep(self.heartbeat_s)

    async def answer(self, request):
        return web.Response(text=self.host)

    async def poll(self, peer):
        try:
            async with self.session.get(f"http://{peer}:8080/alive") as response:
                return await response.text()
        except (aiohttp.ClientError, TimeoutError):
            return ""

    def status(self):
        return self.leader, 0
