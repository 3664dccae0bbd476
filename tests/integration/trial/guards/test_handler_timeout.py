"""Overdue: to look at what a thread does must not change what it does."""

import sys

from bench.trial.guards.handler_timeout import Watchdog


class Lazy:
    """Stands for a library that is loaded when something asks for its class, as some proxies are."""

    asked = False

    @property
    def __class__(self) -> type:
        self.asked = True
        return object

    def work(self) -> None:
        Watchdog().look(sys._getframe())


def test_to_look_at_a_thread_asks_no_object_for_its_class() -> None:
    lazy = Lazy()
    lazy.work()
    assert not lazy.asked
