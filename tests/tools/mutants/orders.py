"""Orders: any algorithm, with changes that must not matter, to be named `tests.tools.mutants.orders:` and `Reversed_bully`.

`Reversed` sends what one event causes over the links in reverse order, `Later` after everything else, and `Redrawn` draws
other random numbers.
"""

import random
from collections import defaultdict
from functools import cache, wraps
from itertools import groupby

from algorithms.effects import Save, Send
from bench.trial.scenario import find_algorithm

EVENTS = ("on_start", "on_suspect", "on_trust", "on_recover", "deliver", "fire")


def reverse(effects):
    """The same effects; sends over different links are in reverse order, up to the next write to stable storage."""
    done = []
    for group in [list(group) for _, group in groupby(effects, lambda effect: type(effect) is Save)]:
        links = defaultdict(list)
        for effect in group:
            if type(effect) is Send:
                links[effect.port].append(effect)
        sends = (effect for port in reversed(links) for effect in links[port])
        done += [next(sends) if type(effect) is Send else effect for effect in group]
    return done


def postpone(effects):
    """The same effects, but messages leave last before the next write, which would delay them on a slow disk."""
    groups = groupby(effects, lambda effect: type(effect) is Save)
    return [effect for _, group in groups for effect in sorted(group, key=lambda it: type(it) is Send)]


@cache
def __getattr__(name):
    """The algorithm after the underscore, changed in the way before it."""
    way, _, algorithm = name.partition("_")
    if way not in ("Reversed", "Later", "Redrawn"):
        raise AttributeError(name)
    node_class = find_algorithm(algorithm)

    class Changed(node_class):
        if way == "Redrawn":

            @property
            def rng(self):
                if self._rng is None:
                    self._rng = random.Random(f"{self.view.seed} again")
                return self._rng

    def change(event):
        @wraps(event)
        def changed(self, *given):
            if vars(self).get("inside"):
                return event(self, *given)
            self.inside, before = True, len(self.effects)
            try:
                return event(self, *given)
            finally:
                self.inside = False
                self.effects[before:] = {"Reversed": reverse, "Later": postpone}[way](self.effects[before:])

        return changed

    for event in EVENTS if way != "Redrawn" else ():
        setattr(Changed, event, change(getattr(node_class, event)))
    Changed.__name__ = node_class.__name__
    return Changed
