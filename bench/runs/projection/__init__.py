"""The CPU model and the projection onto clusters: `--cores`, `--costs` and `--project`.

`make bench` uses none of it. `fit_costs.py` fits CPU costs to measured trials, and `find_costs.py`
gets those trials. `deployments.py` plans the simulated clusters, and `projections.py` reads them
for the report. `store_projections` in `runs/sweep.py` runs them, and the simulator spends the costs
in `engines/simulate/cpu_scheduler.py`.
"""
