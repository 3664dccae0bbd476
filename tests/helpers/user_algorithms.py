"""List the algorithms in `tests/user_algorithms`, which test the checks for false alarms.

They are model-written from the manual alone, in the styles and layouts of other people's projects.
If a check rejects one, change the algorithm only if it has a real bug.
"""

from pathlib import Path

DIRECTORY = Path(__file__).parents[1] / "user_algorithms"
FILES = (
    "ack_ring.py",  # retransmits until it is acknowledged
    "auction.py",  # chooses by a score; floats, dicts and text in messages
    "backoff.py",  # random timers from the `random` module
    "census/census.py",  # a second file; nested tuples
    "echo.py",  # counts that depend on the schedule
    "grant_bully.py",  # equal timers
    "hash_tree.py",  # hashes ids; parameters; a cached property
    "lease.py",  # heartbeats without terms or random numbers
    "link_state/hub.py",  # a mixin in a second file; messages as state
    "lottery.py",  # an implicit election; `from random import`; a named tuple
    "mesh/protocols/flood_min.py",  # a package with relative imports; logging
    "monarchy.py",  # relies on the failure detector
    "quiet_bully.py",  # a subclass of the built-in Bully
    "rotation.py",  # a quorum with fixed timeouts
    "src/ringlib/halving.py",  # the src layout; a dataclass and an enum as state
    "time_slots.py",  # silence carries information
    "tournament.py",  # all nodes must start
    "walker.py",  # lists in messages; a plain object as state
)
USER_ALGORITHMS = {Path(file).stem: DIRECTORY / file for file in FILES}
