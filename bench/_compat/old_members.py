"""Keep the old names of methods and attributes working, also where a subclass overrides one."""

from importlib import import_module
from operator import attrgetter
from types import FunctionType, ModuleType
from typing import Any

from bench._compat.renames_lookup import rows_starting

METHODS = (FunctionType, classmethod, staticmethod, property)


class OldAttribute:
    """Reads and writes an attribute under its old name. It may now belong to a part: `a.b`."""

    def __init__(self, new: str) -> None:
        self.new = new

    def __get__(self, instance: object, owner: type) -> Any:
        if instance is None:
            return getattr(owner, self.new, self)
        return attrgetter(self.new)(instance)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self.new, value)


def forward(target: str) -> Any:
    """Return a method that calls `module:function`, or with `@` before that, a property."""
    module, _, name = target.removeprefix("@").partition(":")

    def method(*arguments: Any, **options: Any) -> Any:
        return getattr(import_module(module), name)(*arguments, **options)

    return property(method) if target.startswith("@") else method


def restore_members(module: ModuleType) -> None:
    """Give the classes of `module` the old names of their members."""
    by_class: dict[str, dict[str, str]] = {}
    for row, new in rows_starting(f"{module.__name__}#"):
        owner, _, old = row.partition("#")[2].partition(".")
        by_class.setdefault(owner, {})[old] = new
    for owner, renamed in by_class.items():
        restore_class(vars(module)[owner], renamed)


def restore_class(owner: type[Any], renamed: dict[str, str]) -> None:
    """Add the old names to `owner`, and keep both names equal in its future subclasses."""
    for old, new in renamed.items():
        if ":" in new:
            setattr(owner, old, forward(new))
        elif not isinstance(vars(owner).get(new), METHODS):
            setattr(owner, old, OldAttribute(new))
    pair_overrides(owner, renamed)
    own_hook = vars(owner).get("__init_subclass__")

    def on_subclass(subclass: type[Any], /, **options: Any) -> None:
        pair_overrides(subclass, renamed)
        if own_hook is None:
            super(owner, subclass).__init_subclass__(**options)
        else:
            own_hook.__func__(subclass, **options)

    setattr(owner, "__init_subclass__", classmethod(on_subclass))  # noqa: B010


def pair_overrides(owner: type, renamed: dict[str, str]) -> None:
    """Define under both names what `owner` defines under one.

    A method is shared, not forwarded: `super().old()` in an override must not call the override.
    """
    defined = vars(owner)
    for old, new in renamed.items():
        if ":" in new:  # a function elsewhere, which has no second name here
            continue
        if old not in defined:
            if isinstance(defined.get(new), METHODS):
                setattr(owner, old, defined[new])
        elif new not in defined and not isinstance(defined[old], OldAttribute):
            setattr(owner, new, defined[old])
