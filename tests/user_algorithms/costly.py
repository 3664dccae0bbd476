"""Elections whose handlers take time, or whose messages fill the pipes."""

import hashlib
import os
import shlex
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from time import sleep

from algorithms.model import Message, Model, Node

WORK_S = 0.03
LONG_WORK_S = 0.9
WORKING_PROGRAM = (sys.executable, "-I", "-S", "-c", f"import time\nwhile time.process_time() < {WORK_S}: pass")


def work(seconds):
    end = time.thread_time() + seconds
    while time.thread_time() < end:
        sum(range(100))


def hash_password():
    hashlib.pbkdf2_hmac("sha256", b"password", b"salt", 40_000)


def in_thread(function, *arguments):
    with ThreadPoolExecutor(1) as pool:
        pool.submit(function, *arguments).result()


class Hello(Message, frozen=True):
    id: int
    padding: bytes = b""


class Greeting(Node):
    """Each node greets all others, and elects the highest id: one hop."""

    model = Model(topology="complete", timing="asynchronous", channels="reliable", failures="none")
    messages = (Hello,)
    padding = b""

    def init(self):
        self.heard = []

    def prepare(self):
        pass

    def on_start(self):
        if not self.heard:
            self.heard.append(self.id)
            self.prepare()
            self.broadcast(Hello(self.id, self.padding))

    def on_hello(self, port, msg):
        self.on_start()
        self.heard.append(msg.id)
        if len(self.heard) > len(self.ports):
            self.elect(max(self.heard))


class Working(Greeting):
    def prepare(self):
        work(WORK_S)


class WorkingAlone(Greeting):
    """Only the highest id works, so no other node's work hides that some is missing."""

    def prepare(self):
        if self.id > max(self.ports):
            work(WORK_S)


class Sleeping(Greeting):
    def prepare(self):
        time.sleep(WORK_S)


class WorkingInThread(Greeting):
    def prepare(self):
        in_thread(work, WORK_S)


class WorkingLong(Greeting):
    def prepare(self):
        work(LONG_WORK_S)


class WorkingLongInThread(Greeting):
    def prepare(self):
        in_thread(work, LONG_WORK_S)


class WorkingInChild(Greeting):
    def prepare(self):
        subprocess.run(WORKING_PROGRAM, check=True, timeout=60)


class WorkingInGrandchild(Greeting):
    def prepare(self):
        subprocess.run(["sh", "-c", f"{shlex.join(WORKING_PROGRAM)}; exit"], check=True)


class PollingChild(Greeting):
    def prepare(self):
        child = subprocess.Popen(WORKING_PROGRAM)
        while child.poll() is None:
            time.sleep(0.001)


class SleepingInChild(Greeting):
    def prepare(self):
        subprocess.run(["sleep", str(5 * WORK_S)], check=True)


class WaitingInThread(Greeting):
    def prepare(self):
        in_thread(threading.Event().wait, 5 * WORK_S)


class SleepingBesideThread(Greeting):
    def prepare(self):
        in_thread(work, WORK_S)
        sleep(WORK_S)


class Hashing(Greeting):
    def prepare(self):
        hash_password()


class HashingInThread(Greeting):
    def prepare(self):
        in_thread(hash_password)


class Spawning(Greeting):
    def prepare(self):
        subprocess.run([sys.executable, "-I", "-S", "-c", "pass"], check=True)


class Syncing(Greeting):
    def prepare(self):
        with tempfile.TemporaryFile(buffering=0) as file:
            file.write(bytes(4096))
            os.fsync(file.fileno())


class Hungry(Greeting):
    """Its processes grow so much that they are replaced."""

    def prepare(self):
        self.table = b"x" * 8_000_000


class SlowAtFirst(Greeting):
    """The first use in each process takes long, as that of an import does."""

    def prepare(self):
        pid = str(os.getpid())  # since the nodes inherit the variable from the command's own first use
        if os.environ.get("SLOW_AT_FIRST") != pid:
            os.environ["SLOW_AT_FIRST"] = pid
            work(10 * WORK_S)


class Announcing(Greeting):
    """Only the highest id sends, and each copy takes long to write."""

    padding = bytes(500_000)

    def on_start(self):
        if self.id > max(self.ports):
            self.broadcast(Hello(self.id, self.padding))
            self.elect(self.id)

    def on_hello(self, port, msg):
        self.elect(msg.id)


class Reallocating(Greeting):
    """Fails if the memory that it has just freed costs page faults again."""

    def prepare(self):
        import resource  # which Windows lacks

        for _ in range(3):
            before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
            pieces = [b"x" * size for size in [50_000] * 60]
            del pieces
        faults = resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before
        assert faults < 100, f"{faults} page faults"


class Hanging(Greeting):
    def prepare(self):
        time.sleep(600)


class Bulky(Greeting):
    padding = bytes(200_000)  # three times what a pipe holds


class VeryBulky(Greeting):
    padding = bytes(500_000)


class Multiplying(Greeting):
    def on_hello(self, port, msg):
        self.broadcast(msg)


class MultiplyingUnderLeader(Greeting):
    def on_hello(self, port, msg):
        if self.leader is None:
            super().on_hello(port, msg)
        self.broadcast(msg)


class Queueing(Greeting):
    """The highest id works on each greeting, so the last one waits for all others."""

    def on_hello(self, port, msg):
        if self.id > max(self.ports):
            work(WORK_S / 3)
        super().on_hello(port, msg)
