"""Elections whose handlers take time, or whose messages fill the pipes."""

import time

from algorithms.model import Message, Model, Node

WORK_S = 0.03


def work(seconds):
    end = time.thread_time() + seconds
    while time.thread_time() < end:
        sum(range(100))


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


class Sleeping(Greeting):
    def prepare(self):
        time.sleep(WORK_S)


class Hanging(Greeting):
    def prepare(self):
        time.sleep(600)


class Bulky(Greeting):
    padding = bytes(200_000)  # three times what a pipe holds


class Multiplying(Greeting):
    def on_hello(self, port, msg):
        self.broadcast(msg)


class MultiplyingUnderLeader(Greeting):
    def on_hello(self, port, msg):
        if self.leader is None:
            super().on_hello(port, msg)
        self.broadcast(msg)
