"""The `trace` and `replay` commands: show one election as text, diagram, GIF or HTML player."""

import bench.plotting  # noqa: F401  # it makes matplotlib loadable in any notebook
