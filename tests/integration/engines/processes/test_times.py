"""The work of a program counts towards the time of each trial."""

from pathlib import Path

from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.row import make_row
from bench.trial.scenario import Scenario

SLOW_PROGRAM = """\
#!/usr/bin/env python3
import json, sys, time
model = {"topology": "unidirectional ring", "timing": "asynchronous", "channels": "reliable", "failures": "none"}
print(json.dumps({"protocol": 1, "model": model, "messages": {"Election": ["id"]}}), flush=True)
for line in sys.stdin:
    event = json.loads(line)
    time.sleep(0.01)
    own, effects = event.get("id") or event["state"], []
    if event["event"] == "start":
        effects = [["send", 0, ["Election", own]]]
    elif event["event"] == "message":
        (_, known), effects = event["message"], []
        if known != own:
            effects = [["elect", max(known, own)], ["send", 0, ["Election", known]]]
    print(json.dumps({"effects": effects, "state": own}), flush=True)
"""


def test_a_program_works_in_each_trial_anew(tmp_path: Path) -> None:
    program = tmp_path / "slow.py"
    program.write_text(SLOW_PROGRAM)
    program.chmod(0o755)
    scenario = Scenario(algorithm=str(program), ids=(1, 2), seed=1, delta=0.05, horizon=20)
    with LauncherClient((str(program),)) as engine:
        for _ in range(3):
            row = make_row(engine.run(scenario), scenario, "", 0, 0, "processes")[0]
            assert row.verdict == "elected", row.error
            assert row.leaderless_s > 0.02, "to start, and to answer a message"
