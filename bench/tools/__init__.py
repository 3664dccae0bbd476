"""Programs for maintainers, which the wheel leaves out. They may import `tests.helpers`.

What        Run by          Purpose
docs/       make accept     write the manual's tables and command output; also `make pictures`, `make pages`
studies/    make study      repeat a published measurement; `studies/studies.mk` has all of them
"""
