"""The nightly job `report`: figures, random runs, and LaTeX."""
