"""The HTML report, and its counterpart in a notebook."""
