"""The critical path of a trial: the chain of causes that decided how long it took.

`find_path` is the entry, and `parts` the result. `walker` goes back from event to event, and leaves
waits to `timer_waits` and `detector_waits`. The other modules index the log for them. Only the log
is read, and no algorithm is loaded.

No other code explains a time: `trace`, `replay`, the diagrams and the report all show these parts.
"""
