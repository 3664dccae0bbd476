"""Resolve a system's name, a user's class or a `service.toml` to its adapter."""

from functools import cache

from bench.services.catalogue import RECIPES, SYSTEMS
from bench.services.model import Recipe, System
from bench.services.workload import example_program_recipe as leaders
from bench.services.workload.service_toml import Service, load_service
from bench.trial.scenario import load_class

# The programs that `bench/docs/choose.md` recommends copying; they count as recipes
EXAMPLE_PROGRAMS = {
    found.name: found
    for found in vars(leaders).values()
    if isinstance(found, type) and issubclass(found, Service) and "name" in vars(found)
}


@cache
def resolve_adapter(name: str) -> type[System] | type[Recipe] | None:
    """Return the adapter for a built-in or user-supplied name, or None for an algorithm.

    Users write `file.py:Class`, `package.module:Class` or `service.toml`.

    Raises:
        ValueError: if a class or a file cannot be loaded.
    """
    if name.endswith(".toml"):
        return load_service(name)
    for built_in in (RECIPES, EXAMPLE_PROGRAMS, SYSTEMS):
        if name in built_in:
            return built_in[name]
    if ":" not in name:
        return None
    found = load_class(name)
    return found if issubclass(found, (System, Recipe)) else None


def load_adapter(name: str) -> type[System] | type[Recipe]:
    """Return the adapter for `name`, which must name a real system."""
    adapter = resolve_adapter(name)
    assert adapter is not None
    return adapter
