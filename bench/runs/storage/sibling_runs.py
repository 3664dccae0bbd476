"""List the runs in a directory such as `results`, without reading any."""

import os
from contextlib import suppress
from pathlib import Path


def list_manifests(home: Path) -> list[str]:
    """List the paths of the manifests in the directories of `home`, the last written first.

    They are strings, because a thousand `Path`s take five times as long as their `stat`.
    """
    found = list[tuple[float, str]]()
    with suppress(OSError):
        for name in os.listdir(home):
            path = os.path.join(home, name, "manifest.json")
            if name != "latest" and not name.startswith("."):
                with suppress(OSError):
                    found.append((os.stat(path).st_mtime, path))
    return [path for _, path in sorted(found, reverse=True)]
