"""Keeps a key in a bucket of NATS, while another task works. That one looks at the clock before each act."""

import asyncio
import os
import signal
import sys
import time

import nats
from ledger import act
from nats.errors import Error
from nats.js.errors import KeyNotFoundError, KeyWrongLastSequenceError

TTL = 2.0
until = 0.0


async def work() -> None:
    while True:
        while time.monotonic() < until:  # or: while until:
            act()
            await asyncio.sleep(0)
        await asyncio.sleep(0.02)


async def main() -> None:
    global until
    client = await nats.connect(os.environ["NATS_URL"], reconnect_time_wait=0.1, max_reconnect_attempts=-1)
    bucket = await client.jetstream(timeout=0.5).create_key_value(bucket="leaders", ttl=TTL)
    worker = asyncio.create_task(work())
    revision = 0  # of the key, if this copy has it
    while not worker.done():
        began = time.monotonic()
        try:
            if revision:
                revision = await bucket.update("leader", b"", last=revision)
            else:
                revision = await bucket.create("leader", b"")
            until = began + TTL - 0.2
        except (KeyWrongLastSequenceError, KeyNotFoundError):
            revision = 0
            until = 0.0
        except Error:
            pass  # it may still have the key, and `until` says for how long at least
        await asyncio.sleep(0.2)


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
asyncio.run(main())
