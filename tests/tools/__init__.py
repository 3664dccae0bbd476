"""Programs that test the suite and its tests, or set them up. `tests/integration/tools` tests them, and `bench/tools`.

What                 Run by               Purpose
known_bugs.py        make study           count which checks find each known bug (NAME=known-bugs)
mutants/             make mutants         plant bugs in the algorithms, to test the gate and `verify`
mutation.py          make mutation        plant bugs in the suite, to test its tests
fuzz_engines/        make doubt           hold the engines against each other
fuzz_claims/         make doubt           hold what reports say against their rows
equivalent_code.py   python -m            for a release: record the edited algorithms that behave as before
versions.py          make versions        pin the dependencies, in `tests/constraints.txt`
wine.py              make test-windows    run the wheel with a Windows Python
"""
