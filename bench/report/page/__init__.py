"""The HTML report, and its counterpart in a notebook.

The files in `report/templates` only lay out; their logic belongs in this package.
`.venv/bin/djlint --reformat bench/report/templates` formats them.
"""
