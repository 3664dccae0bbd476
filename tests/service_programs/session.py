"""A leader with a lock in PostgreSQL, which ends with its session. Only with `looks` does it care about that."""

import os
import signal
import sys
import time
from contextlib import suppress
from threading import Thread

import psycopg

LOOKS = "looks" in sys.argv


def keep() -> None:
    """Use the session, again and again."""
    with suppress(psycopg.Error):
        while True:
            if LOOKS:
                signal.setitimer(signal.ITIMER_REAL, 2.5)
            session.execute("SELECT 1")
            time.sleep(0.5)
    if LOOKS:
        os._exit(1)


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
signal.signal(signal.SIGALRM, lambda *_: os._exit(1))
while True:
    try:
        session = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
        while not session.execute("SELECT pg_try_advisory_lock(7)").fetchone()[0]:
            time.sleep(0.1)
        break
    except psycopg.Error:
        time.sleep(0.1)
print("became leader")
Thread(target=keep, daemon=True).start()
while True:
    time.sleep(0.05)
