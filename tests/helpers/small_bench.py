"""Write a small run like that of `make bench`, for tests of layout and wording."""

import json
from pathlib import Path

import pandas as pd

from bench import api

PROFILE = Path(__file__).with_suffix(".toml")
MAIN = ("", "tables")  # the sections of its main trials


def write_small_bench(folder: Path) -> Path:
    """Simulate the profile, and store its main trials as if real processes had run them.

    Real processes would take much longer, and give other times in each run.
    """
    api.run(profile=str(PROFILE), out=folder)

    rows = pd.read_csv(folder / "trials.csv", dtype=str, keep_default_na=False)
    is_main = rows["section"].isin(MAIN) & (rows["cut_shape"] == "")
    rows.loc[is_main, ["engine", "option_clock", "uss_kb"]] = ["processes", "virtual", "3072"]
    rows.loc[is_main, "wall_s"] = rows["observed_s"]
    rows.loc[is_main, "cpu_s"] = (rows["sent"].astype(int) / 10_000).astype(str)
    rows.to_csv(folder / "trials.csv", index=False)

    manifest = json.loads((folder / "manifest.json").read_text())
    for grid in (manifest["settings"], *manifest["settings"]["also"]):
        if grid["section"] in MAIN and grid["faults"] != ["cut:every"]:
            grid.update(engine="processes", clock="virtual")
    (folder / "manifest.json").write_text(json.dumps(manifest))
    return folder
