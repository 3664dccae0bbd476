"""Let an old function take its old arguments, as its row in `calls.tsv` says.

Only an old import or an old call loads this module. The right side of a row is one of:

    question=options return=exit_codes    renamed keywords, and a function of `retired/old_results`
    bench._compat.retired.module:name     a function that has the old arguments
    impossible: REASON                    why the old arguments cannot work again
"""

from collections.abc import Callable, Mapping, Sequence
from functools import update_wrapper
from inspect import Signature, signature
from pathlib import Path
from pkgutil import resolve_name
from types import ModuleType
from typing import Any

from bench._compat.deprecation import RETIRED

Function = Callable[..., Any]
IMPOSSIBLE = "impossible: "

LINES = Path(__file__).with_name("calls.tsv").read_text(encoding="utf-8").splitlines()
RULES = dict(line.split("\t") for line in LINES if not line.startswith("#"))


def accepts(function: Function, arguments: Sequence[Any], keywords: Mapping[str, Any]) -> bool:
    """Return whether a call fits the signature of `function`."""
    try:
        signature(function).bind(*arguments, **keywords)
    except TypeError:
        return False
    return True


class OldFunction:
    """Takes the old arguments of the function `module:name`, and otherwise those of `current`."""

    def __init__(self, old: str, current: Function, rule: str) -> None:
        update_wrapper(self, current, updated=())
        self.old = old
        self.current = current
        self.retired: Function | None = None
        self.why_impossible: str | None = None
        self.renamed: dict[str, str] = {}
        if rule.startswith(RETIRED):
            self.retired = resolve_name(rule)
        elif rule.startswith(IMPOSSIBLE):
            self.why_impossible = rule.removeprefix(IMPOSSIBLE)
        else:
            self.renamed = dict(pair.split("=") for pair in rule.split())
        self.converter = self.renamed.pop("return", None)

    def route(
        self, arguments: Sequence[Any], keywords: Mapping[str, Any]
    ) -> tuple[Function, dict[str, Any]]:
        """Return the function that takes a call, and the keywords as that function names them."""
        if self.retired and accepts(self.retired, arguments, keywords):
            return self.retired, dict(keywords)
        if self.why_impossible and not accepts(self.current, arguments, keywords):
            raise TypeError(f"{self.old} cannot take its old arguments: {self.why_impossible}")
        renamed = {self.renamed.get(name, name): value for name, value in keywords.items()}
        if len(renamed) < len(keywords):
            raise TypeError(f"{self.old} got an argument under both its old and its new name")
        return self.current, renamed

    def __call__(self, /, *arguments: Any, **keywords: Any) -> Any:
        function, keywords = self.route(arguments, keywords)
        result = function(*arguments, **keywords)
        if self.converter:
            return resolve_name(f"{RETIRED}old_results:{self.converter}")(result)
        return result

    @property
    def __signature__(self) -> Signature:
        """Return the signature with the old names."""
        found = signature(self.retired or self.current)
        old_names = {new: old for old, new in self.renamed.items()}
        parameters = found.parameters.items()
        renamed = [it.replace(name=old_names.get(name, name)) for name, it in parameters]
        return found.replace(parameters=renamed)

    def __getattr__(self, name: str) -> Any:
        """Return another attribute of today's function, such as `cache_clear`."""
        return getattr(self.current, name)

    def __reduce__(self) -> tuple[Function, tuple[str]]:
        return resolve_name, (self.old,)


adapters: dict[str, OldFunction] = {}


def adapt(old: str, current: Any) -> Any:
    """Return what a program gets for `module:name`: `current`, or its adapter if it has a row."""
    if old not in RULES:
        return current
    if old not in adapters:
        adapters[old] = OldFunction(old, current, RULES[old])
    is_patched = current is not adapters[old].current
    return current if is_patched else adapters[old]


def adapt_module(old: str, present: ModuleType) -> ModuleType:
    """Return `present` for its old path, or a view of it if functions of that path have rows.

    Today's code uses `present` itself, so it never meets an adapter.
    """
    if not any(row.startswith(f"{old}:") for row in RULES):
        return present

    class View(ModuleType):
        def __getattribute__(self, name: str) -> Any:
            return adapt(f"{old}:{name}", getattr(present, name))

        def __setattr__(self, name: str, value: Any) -> None:
            # The adapter must know the original before a patch replaces it
            getattr(self, name, None)
            setattr(present, name, value.current if isinstance(value, OldFunction) else value)

        def __delattr__(self, name: str) -> None:
            delattr(present, name)

    return View(old)
