"""The `try` command: inject faults into a user's unmodified service, and judge what it does.

To add a fault, name it in `fault_names.py`, write its steps in `multi_step_faults.py`, and say in
`effects.py` what shows that it worked. To add the wire protocol of a backend, write a reader in
`at_requests/protocol_parsers.py`.
"""
