"""Keep the old arguments of the functions that load modules and external programs."""

from collections.abc import Callable
from types import ModuleType
from typing import Any

from algorithms.model import Model
from bench._compat.renames_lookup import lookup
from bench.trial.external.declaration import Declaration
from bench.trial.loader import user_modules
from bench.trial.loader.user_modules import UserModuleFinder


def find_present(name: str) -> str:
    """Return the name under which a module is loaded, or an empty string if it is `name`."""
    package, _, rest = name.partition(".")
    if package != "election_bench" or rest in ("", "__main__"):
        return lookup(name) or ""
    present = rest if rest.partition(".")[0] == "algorithms" else f"bench.{rest}"
    return lookup(present) or present


def make_import(package: str) -> Callable[..., Any]:
    return user_modules.make_import(UserModuleFinder.packages[package])


def make_importlib(package: str) -> ModuleType:
    return user_modules.make_importlib(UserModuleFinder.packages[package])


def make_model(declared: Declaration) -> Model:
    return declared.model.make_model()
