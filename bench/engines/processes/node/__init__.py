"""What runs inside a node process: the event loop, its pipes and its event log.

Nothing that a node imports may load pandas, matplotlib, networkx, jinja2 or rich, so that node
processes stay small.
"""
