"""Let each node draw from its own `rng` when its code draws from a shared RNG, such as `random`.

So a node draws the same numbers on every engine, whatever the other nodes in its process do. To
swap the state of the shared RNG instead would take 30 µs at each event, and 95 µs for numpy.
"""

import random
import sys
from collections.abc import Callable, Sequence
from types import BuiltinFunctionType, MethodType
from typing import Any, ClassVar

from algorithms.model import Node
from algorithms.node import EVENTS
from bench.trial.guards.reachable_values import list_own_packages
from bench.trial.guards.seed_rngs import seed_rng
from bench.trial.loader.user_modules import package_of

Handler = Callable[..., Any]


class RedirectedRandom(random.Random):
    """The class of a shared RNG while a node handles an event."""

    is_active: ClassVar[bool] = False  # whether a node does so now
    running: ClassVar[Any]  # that node's own RNG
    # `gauss` would keep every second number for whichever node calls it next
    gauss_next = property(lambda _: None, lambda _, __: None)

    def random(self) -> float:
        return float(self.running.random())

    def getrandbits(self, k: int, /) -> int:
        return int(self.running.getrandbits(k))

    def _randbelow(self, n: int) -> int:
        return int(self.running._randbelow(n))

    def seed(self, *given: Any, **named: Any) -> None:
        self.running.seed(*given, **named)


# These functions of the module ignore a change of its RNG's class, since C code does their work
UNREDIRECTED = {name: getattr(random, name) for name in ("random", "getrandbits", "seed")}
REDIRECTED = {name: MethodType(vars(RedirectedRandom)[name], random._inst) for name in UNREDIRECTED}


def is_redirectable(rng: Any) -> bool:
    """Return whether draws from this RNG can be redirected to each node's own."""
    return type(rng) in (random.Random, RedirectedRandom)


def redirect(rngs: Sequence[Any]) -> None:
    """Send the draws from redirectable RNGs to `RedirectedRandom.running`."""
    RedirectedRandom.is_active = True
    for rng in rngs:
        rng.__class__ = RedirectedRandom
        if rng is random._inst:
            random.__dict__.update(REDIRECTED)


def end_redirection(rngs: Sequence[Any]) -> None:
    RedirectedRandom.is_active = False
    for rng in rngs:
        rng.__class__ = random.Random
        if rng is random._inst:
            random.__dict__.update(UNREDIRECTED)


def patch_imported_functions(packages: set[str]) -> None:
    """Make redirection apply in the modules that imported one of `UNREDIRECTED` by name."""
    modules = [it for name, it in list(sys.modules.items()) if package_of(name) in packages]
    for module in modules:
        for name, value in list(vars(module).items()):
            is_method = isinstance(value, BuiltinFunctionType | MethodType)
            if is_method and value in UNREDIRECTED.values():
                setattr(module, name, bind_late(value.__name__))


def bind_late(name: str) -> MethodType:
    """Return a method of the RNG behind `random` that is looked up anew at each call."""

    def call(rng: random.Random, *given: Any, **named: Any) -> Any:
        return getattr(rng, name)(*given, **named)

    return MethodType(call, random._inst)


def draw_from_own_rng(node_class: type[Node], shared: Sequence[Any]) -> None:
    """Make each event of a user's class draw from the node's `rng`, and not from the `shared`."""
    redirectable = list(filter(is_redirectable, shared))
    foreign = [rng for rng in shared if not is_redirectable(rng)]

    def wrap(handler: Handler) -> Handler:
        def handle(node: Node, *given: Any, **named: Any) -> Any:
            # One handler calls another, or the model checker chooses the numbers
            if RedirectedRandom.is_active:
                return handler(node, *given, **named)
            RedirectedRandom.running = node.rng
            for rng in foreign:  # such as those of numpy
                seed_rng(rng, node.rng.getrandbits(32))
            redirect(redirectable)
            try:
                return handler(node, *given, **named)
            finally:
                end_redirection(redirectable)

        vars(handle)["__wrapped__"] = handler
        return handle

    for event in EVENTS:
        if not node_class._lacks(event):
            setattr(node_class, event, wrap(getattr(node_class, event)))
    node_class._handlers.update({kind: wrap(it) for kind, it in node_class._handlers.items()})
    patch_imported_functions(list_own_packages(node_class))
