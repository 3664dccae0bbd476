"""Say where a run was started, since the files that it shares spell their paths from there."""

import os
from contextlib import suppress
from pathlib import Path

from bench._support.shared_paths import Viewpoint, is_absolute
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.reader import read_manifest
from bench.trial.loader.infer_class_name import split_name


def locate_start(folder: Path) -> str | None:
    """Return the way from a new run to the working directory, or None if there is none.

    It is relative, so that it still holds after the project has moved.
    """
    with suppress(ValueError):  # on another drive
        return Path(os.path.relpath(Path.cwd(), folder.resolve())).as_posix()
    return None


def read_viewpoint(*folders: Path) -> Viewpoint:
    """Return the viewpoint of the first of some stored runs."""
    return find_viewpoint(folders[0], *map(read_manifest, folders))


def find_viewpoint(folder: Path, *manifests: Manifest) -> Viewpoint:
    """Return where a run was started, and the absolute paths that it and further runs name."""
    named = [path for manifest in manifests for path in _list_files(manifest) if is_absolute(path)]
    return Viewpoint(_find_start(folder, manifests[0]), tuple(named))


def _find_start(folder: Path, manifest: Manifest) -> Path:
    """Return the working directory of a run. An older run did not store it."""
    if not os.path.isdir(folder):  # several runs that are read as one
        return Path.cwd()
    if manifest.started_in is not None:
        return Path(os.path.normpath(folder.resolve() / manifest.started_in))
    above = folder.resolve().parent
    return above.parent if above.name == "results" else Path.cwd()


def _list_files(manifest: Manifest) -> list[str]:
    """List the values of a run's settings that may be files. A parameter may only look like one."""
    files = list(manifest.measurements)
    for grid in manifest.settings.grids if manifest.settings else ():
        files += [split_name(name)[0] for name in grid.names]
        files += [grid.profile, grid.latency]
    return files
