"""Algorithms from the literature whose models differ from those of the built-in ones."""

from tests import ROOT

DIRECTORY = ROOT / "tests/literature"


def write_edited(folder, name, *replacements):
    """Copy an algorithm with pairs of old and new text, and return the name of its class."""
    source = (DIRECTORY / f"{name}.py").read_text()
    for old, new in zip(replacements[::2], replacements[1::2], strict=True):
        assert old in source, old
        source = source.replace(old, new)
    folder.mkdir(exist_ok=True)
    (folder / f"{name}.py").write_text(source)
    (class_line,) = (line for line in source.splitlines() if line.endswith("(Node):"))
    return f"{folder / name}.py:{class_line.removeprefix('class ').removesuffix('(Node):')}"
