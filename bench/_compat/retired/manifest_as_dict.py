"""Let older programs use a `Manifest` as the dict that it was. Each function is a method of it."""

from typing import Any

from bench.runs.storage.manifest import Manifest


def get_item(manifest: Manifest, key: str) -> Any:
    return manifest.as_stored()[key]


def set_item(manifest: Manifest, key: str, value: object) -> None:
    changed = manifest.parse(merge(manifest, {key: value}))
    for name in manifest.__struct_fields__:
        setattr(manifest, name, getattr(changed, name))


def iterate(manifest: Manifest) -> Any:
    return iter(manifest.as_stored())


def merge(manifest: Manifest, other: dict[str, Any]) -> dict[str, Any]:
    return manifest.as_stored() | other


def get_method(manifest: Manifest, name: str) -> Any:
    if name not in ("get", "keys", "items", "values"):
        raise AttributeError(name)
    return getattr(manifest.as_stored(), name)
