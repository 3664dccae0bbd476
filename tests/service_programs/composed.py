"""A leader as a compose file describes it.

It finds Redis by two variables, or by a line `redis: HOST:PORT` of a file, listens on a port that is the same for all
copies, and writes a log with colours into a file.
"""

import logging
import os
import signal
import socket
import sys
import time

import redis

log_file, *config = sys.argv[1:]
TTL = 1.5
signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
signal.signal(signal.SIGALRM, lambda *_: os._exit(1))
logging.basicConfig(filename=log_file, level="INFO", format="%(asctime)s \x1b[32m%(message)s\x1b[0m")
host, port = os.environ.get("REDIS_HOST", ""), os.environ.get("REDIS_PORT", "")
if config:
    with open(config[0]) as file:
        host, port = file.read().split()[1].split(":")
door = socket.create_server(("0.0.0.0", 8080))
client = redis.Redis(host, int(port), password=os.environ["REDIS_PASSWORD"], socket_timeout=0.5)
lock = client.lock("leader", timeout=TTL)
leads = False
while True:
    began = time.monotonic()
    try:
        if leads:
            lock.reacquire()
        elif lock.acquire(blocking=False):
            leads = True
            logging.info("became \x1b[1mleader\x1b[0m")
        if leads:
            signal.setitimer(signal.ITIMER_REAL, max(0.001, began + TTL - time.monotonic()))
    except redis.exceptions.LockError:
        sys.exit(1)
    except redis.RedisError:
        pass
    time.sleep(0.1)
