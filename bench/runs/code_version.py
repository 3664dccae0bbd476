"""Tell whether the algorithms of a run have changed, so that it never pools two versions."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import NamedTuple

from algorithms import ALGORITHMS
from bench.runs.storage.manifest import Earlier, Manifest, Sources
from bench.trial.labels import declared_defaults
from bench.trial.loader.checksums import find_changed, hash_sources
from bench.trial.parameter_units import normalize_value
from bench.trial.resolve import find_algorithm, is_users_code


class CodeVersion(NamedTuple):
    """What decides the behaviour of each algorithm. What one version lacks is not compared."""

    sources: Sources
    bases: Sources
    defaults: dict[str, dict[str, str]]

    @classmethod
    def stored_in(cls, record: Manifest | Earlier) -> "CodeVersion":
        return cls(record.sources, record.bases, record.defaults)

    @classmethod
    def current(cls, names: Collection[str]) -> "CodeVersion":
        """Load some algorithms, and return their version."""
        sources = {name: hash_sources(name) for name in names}
        bases = {name: found for name in names if (found := _hash_bases(name))}
        return cls(sources, bases, declared_defaults(names))

    def select(self, names: Mapping[str, str]) -> "CodeVersion":
        """Keep the algorithms that are keys of `names`, and rename each to its value."""
        parts = ({names[name]: it for name, it in part.items() if name in names} for part in self)
        return CodeVersion(*parts)

    def list_changed_files(self, newer: "CodeVersion") -> list[str]:
        own = find_changed(self.sources, newer.sources)
        return list(dict.fromkeys(own + find_changed(self.bases, newer.bases)))

    def list_changed_defaults(self, newer: "CodeVersion") -> list[str]:
        """List changes such as `Slow.timeout (5 → 20)`."""
        changes = []
        for algorithm, defaults in self.defaults.items():
            for name, old in defaults.items():
                new = newer.defaults.get(algorithm, {}).get(name, old)
                if normalize_value(old) != normalize_value(new):
                    changes.append(f"{algorithm.rpartition(':')[2]}.{name} ({old} → {new})")
        return changes

    def list_changes(self, newer: "CodeVersion") -> list[str]:
        """List the files that differ, and then the defaults as one item."""
        changes = self.list_changed_files(newer)
        if defaults := self.list_changed_defaults(newer):
            changes.append(f"the default of {' and of '.join(defaults)}")
        return changes


def _hash_bases(algorithm: str) -> dict[str, str]:
    """Return the checksums of the built-in algorithms from which a user's algorithm derives."""
    checksums = dict[str, str]()
    if is_users_code(algorithm):
        with suppress(ValueError):  # a real system
            ancestors = find_algorithm(algorithm).__mro__
            for name, built_in in ALGORITHMS.items():
                if built_in in ancestors:
                    checksums |= hash_sources(name)
    return checksums
