"""Flooding, for any node that has a method `learn`."""


class Flooding:
    def init(self):
        super().init()
        self.seen = set()

    def flood(self, msg, source=None):
        if msg in self.seen:
            return
        self.seen.add(msg)
        for port in self.ports:
            if port != source:
                self.send(port, msg)
        self.learn(msg)
