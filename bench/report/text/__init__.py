"""The summary of a run as text: for the terminal, in Markdown and as `summary.csv`."""
