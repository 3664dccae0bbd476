"""Plant changes in the algorithms, and count those that the checks miss or report wrongly.

`make mutants` tests the gate in this way. The gate misses an omitted send that neither breaks an election nor raises a
message count. After a change of its statistical tests, also run `make study NAME='small-rises false-alarms'`.
"""
