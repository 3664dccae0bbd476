"""Decode the replies of an external program, and explain invalid ones."""

import re
from functools import reduce
from operator import or_
from typing import Any

import msgspec

from algorithms.model import Id, Message, Port
from bench.trial.external.declaration import Value
from bench.trial.external.process import Process, quote

LONG_NUMBER = re.compile(rb"(?<=[\[,: ])\d{16,}")  # that may have more than 53 bits
NO_STATE = msgspec.Raw()


def make_effects(msg: Any) -> dict[str, list[Any]]:
    """Create the types of effects: arrays that begin with the name of a `Node` method.

    `msg` is the type of messages.
    """
    return {
        "send": [("port", Port), ("msg", msg)],
        "broadcast": [("msg", msg)],
        "set_timer": [("name", str), ("delay", float)],
        "cancel_timer": [("name", str)],
        "elect": [("leader", Id), ("term", int, 0)],
        "doubt": [],
        "decline": [],
        "save": [("record", Value)],
        "epoch": [("number", int)],
    }


EFFECT_NAMES = tuple(make_effects(Any))


def make_decoder(kinds: tuple[type[Message], ...]) -> msgspec.json.Decoder[Any]:
    """Create a decoder of replies that accepts only the declared message types."""
    options: dict[str, Any] = {"array_like": True, "forbid_unknown_fields": True}
    effects = []
    for name, fields in make_effects(reduce(or_, kinds)).items():
        effects.append(msgspec.defstruct(name, fields, tag=name, **options))
    effect: Any = reduce(or_, effects)
    answer = msgspec.defstruct(
        "Answer",
        [("effects", tuple[effect, ...] | None, None), ("state", msgspec.Raw, NO_STATE)],
        forbid_unknown_fields=True,
    )
    return msgspec.json.Decoder(answer)


def explain_reply(answer: bytes, kinds: tuple[type[Message], ...], error: Exception) -> str:
    """Explain what is wrong with a reply, and what would be right."""
    said = quote(answer)
    try:
        found = msgspec.json.decode(answer)
    except (msgspec.DecodeError, UnicodeDecodeError):
        return f"answered with {said}, which is not JSON (a log belongs on standard error),"
    effects = None
    if isinstance(found, dict) and found.keys() <= {"effects", "state"}:
        effects = found.get("effects") or []
    if not isinstance(effects, list):
        return f'answered with {said} instead of {{"effects": [...]}}'
    for effect in effects:
        wrong = explain_effect(effect, kinds)
        if wrong:
            return wrong
    return f"answered with {said}, which is wrong ({error}),"


def explain_effect(effect: Any, kinds: tuple[type[Message], ...]) -> str | None:
    """Explain an unknown effect or message type, or return None if both exist."""
    name = effect[0] if isinstance(effect, list) and effect else effect
    if name not in EFFECT_NAMES:
        known = ", ".join(EFFECT_NAMES)
        return f"answered with the unknown effect {name!r} (there are {known})"
    if name not in ("send", "broadcast"):
        return None
    msg = effect[-1]
    names = [kind.__name__ for kind in kinds]
    if isinstance(msg, list) and msg and msg[0] not in names:
        return f"sent {msg[0]!r}, which is none of its messages ({', '.join(names)}),"
    return None


def check_digits(process: Process, told: bytes, answer: bytes) -> None:
    """End a program that rounds ids, because its numbers have 53 bits: it would elect another node.

    Such a number in its answer is equal to one that it was told only if both are rounded.
    """
    known = set(LONG_NUMBER.findall(told))
    unknown = set(LONG_NUMBER.findall(answer)) - known
    for said in unknown:
        for meant in known:
            if float(meant) == float(said):
                why = "its numbers have 53 bits; read ids as BigInt"
                process.fail(f"turned {meant.decode()} into {said.decode()} ({why}),")
