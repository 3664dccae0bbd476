"""Step 4: stored rows become plots, tables and an HTML report. Nothing here runs an election."""

import bench.plotting  # noqa: F401  # it makes matplotlib loadable in any notebook
