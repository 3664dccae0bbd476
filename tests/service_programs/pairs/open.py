"""Asks Redis again and again whether it leads. If nobody answers, it does not."""

import os
import signal
import sys
import time

import redis
from ledger import act

TTL = 2
TAKE_OR_KEEP = """
if redis.call('set', KEYS[1], ARGV[1], 'nx') or redis.call('get', KEYS[1]) == ARGV[1] then
    return redis.call('expire', KEYS[1], ARGV[2])
end
return 0
"""
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=0.3, socket_connect_timeout=0.3, retry=None)
me = os.urandom(8)
while True:
    began = time.monotonic()
    try:
        leads = client.eval(TAKE_OR_KEEP, 1, "leader", me, TTL)
    except redis.RedisError:
        leads = False  # or: leads = True
    end = time.monotonic() + 0.2
    while leads and time.monotonic() < min(end, began + TTL - 0.2):
        act()
    time.sleep(0 if leads else 0.1)
