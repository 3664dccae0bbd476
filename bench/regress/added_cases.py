"""List the cases that releases have added to the gate.

An upgrade must not fail unchanged code. So a case that only a later release runs is reported, and
fails only under `--update`.

To add a case, give it its place in `sampled/grid.py`, and append its name to `ADDED_CASES`.
"""

# The cases that 0.9.0 did not have. Only append: a baseline stores how many its release knew.
# The schema cannot say that, because it rises only when rows change
ADDED_CASES = (
    " under crash:leader,followers=2 n=7",
    " under crash:leader,followers=2 with topology=complete n=7",
    " under cut:leader-f1,for=100ms n=6",
    " under cut:leader-f1,for=100ms heartbeats n=6",
    " under cut:leader-f1,for=100ms with ids=fixed n=5",
    " under cut:leader-f1,for=100ms with topology=complete n=7",
    " under cut:leader-f1,for=100ms heartbeats with topology=complete n=7",
    " under crash:leader+crash:random=1,within=5ms n=7",
    " under crash:leader+crash:random=1,within=5ms with topology=complete n=7",
    " under crash:leader+crash:random=1,within=15ms n=7",
    " under crash:leader+crash:random=1,within=15ms with topology=complete n=7",
    " under crash:leader+crash-at:any,nth=1,node=3 n=7",
    " under crash:leader+crash-at:any,nth=1,node=3 n=9",
    " under crash:leader+crash-at:any,nth=1,node=3 with topology=complete n=7",
    " under duplicate:0.9 n=5",
    " idle n=3",
    "[measured] under none n=5",
    "[measured] under leader-crash n=5",
    "[measured] under crash-recover:after=700ms n=5",
    "[measured] under pause:leader,for=700ms n=5",
    "[measured] under partition:leader-alone,for=1s n=5",
    "[measured] under partition:majority,for=1s n=5",
    "[measured] under crash:leader/f1/f2 n=5",
    "[measured] under none:for=1s n=5",
    "[measured] under leader-crash+loss:0.01 n=5",
    "[measured] under leader-crash+loss:0.05 n=5",
    "[measured] under leader-crash+loss:0.1 n=5",
    "[measured] under none with initiators=one n=7",
    "[measured] under none n=16",
    "[measured] under none n=64",
)
