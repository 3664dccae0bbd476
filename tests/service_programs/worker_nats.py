"""A worker with a key in a bucket of NATS, and a clock of its own: an alarm ends it once the key may have expired."""

import asyncio
import os
import signal
import time

import nats
from nats.js.errors import KeyNotFoundError, KeyWrongLastSequenceError

TTL = 2.0


async def main() -> None:
    client = await nats.connect(os.environ["NATS_URL"], ping_interval=1)
    bucket = await client.jetstream(timeout=0.5).create_key_value(bucket="leaders", ttl=TTL)
    while True:
        began = time.monotonic()
        try:
            revision = await bucket.create("leader", b"")
            break
        except (KeyWrongLastSequenceError, KeyNotFoundError):
            await asyncio.sleep(0.1)
    print("became leader", flush=True)
    while True:
        signal.setitimer(signal.ITIMER_REAL, began + TTL - time.monotonic())
        await asyncio.sleep(0.5)
        began = time.monotonic()
        revision = await bucket.update("leader", b"", last=revision)


# Linux drops an alarm without a handler if this is process 1
signal.signal(signal.SIGALRM, lambda *_: os._exit(1))
asyncio.run(main())
