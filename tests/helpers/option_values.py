"""Values for the tests that go through all options of `run`."""

# Two values of each, which give different trials
OPTION_VALUES = {
    "nodes": ("8", "9"),
    "seed": ("3", "4"),
    "ids": ("ascending", "descending"),
    "initiators": ("0", "3"),
    "dead": ("4", "5"),
    "topology": ("hypercube", "tree"),
    "detector": ("heartbeat:period=90ms,timeout=1s", "heartbeat:period=80ms,timeout=1s"),
    "latency": ("3ms", "4ms"),
    "loss": ("0.03", "0.04"),
    "delta": ("20ms", "30ms"),
    "horizon": ("90s", "80s"),
    "cores": ("1", "2"),
    "properties": ("battery=1", "battery=2"),
    "param": ("bully.coordinator=lower", "bully.coordinator=all"),
}
# The same of the options that only choose which trials run, or change none
OTHER_VALUES = {
    "algorithms": ("bully", "ring"),
    "faults": ("none", "leader-crash"),
    "engine": ("simulate", "processes"),
    "clock": ("wall", "virtual"),
    "trials": (2, 3),
    **dict.fromkeys(("within_model", "even_phases", "independent_faults", "check_clock"), (False, True)),
}
