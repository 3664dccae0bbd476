# `make help` lists the targets, and `make study` the studies.
RUN ?= results/latest
FOR ?= 1h
TESTS ?= # more options of pytest, such as -x
# Only the command line sets these: some systems have a NAME in the environment
NAME :=
ARGS :=
AREA :=
BIN := .venv/bin
UV := $(shell command -v uv 2>/dev/null)
# Packages are installed uncompiled, so each of the many processes would compile them again
unexport PYTHONDONTWRITEBYTECODE

# Without PYTHON=..., take python3. If that is too old, as on a stock Mac, ask uv, or else take the newest python3.N
IS_NEW_ENOUGH = -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null
first_python = $(shell for name in $(1); do $$name $(IS_NEW_ENOUGH) && echo $$name && break; done)
NEWEST_FIRST = $(addprefix python3.,20 19 18 17 16 15 14 13 12 11)
PYTHON ?= $(or $(call first_python,python3),$(if $(UV),>=3.11),$(call first_python,$(NEWEST_FIRST)),python3)
# uv reads a name such as python3 as any version, and prefers its own, so it gets the path of the one that runs
PYTHON_FOR_UV = $(or $(shell '$(PYTHON)' -c 'import sys; print(sys.executable)' 2>/dev/null),$(PYTHON))
HOW_TO_GET_PYTHON = Install a newer one (https://www.python.org/downloads/) or uv (https://docs.astral.sh/uv/), and make will find it
require_python = $(1) $(IS_NEW_ENOUGH) || { echo '$(PYTHON) is not Python 3.11 or later. $(HOW_TO_GET_PYTHON).' >&2; exit 2; }

ifdef UV # it is faster than pip, and brings Python along if this machine has none that is new enough
MAKE_VENV = '$(UV)' venv --quiet --seed --allow-existing --python '$(PYTHON_FOR_UV)' .venv && { $(call require_python,$(BIN)/python); }
INSTALL = '$(UV)' pip install --python $(BIN)/python --constraint .venv/constraints.txt --editable
else
MAKE_VENV = $(call require_python,$(PYTHON)); $(PYTHON) -m venv .venv
INSTALL = $(BIN)/python -m pip install --no-compile --disable-pip-version-check --prefer-binary --constraint .venv/constraints.txt --editable
endif

.PHONY: setup setup-all help package clean bench-quick bench bench-full bench-faults systems systems-full live report
.PHONY: check lint types accept test test-expected test-integration test-all test-again test-nightly test-package test-windows test-browser test-perf regress
.PHONY: mutants mutation doubt study pictures pages versions

PYTEST = $(BIN)/pytest --benchmark-disable
ACCEPT = $(PYTEST) --accept --quiet -n $(CORES)
# More workers than cores, because many tests wait, most of them for real systems
CORES = $$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
WORKERS ?= $$(($(CORES) * 3 / 2 + 1))
# A file stays with one worker, so that its shared runs are made once
DIST = loadfile

# Runs the tests of some directories: in parallel, and then those that depend on timing, alone.
# The latter also run after a failure. pytest exits with 5 if there are none.
define run_tests
$(PYTEST) $(1) -n $(WORKERS) --dist $(DIST) -m 'not timing' $(TESTS); parallel=$$?; \
$(PYTEST) $(1) -m timing $(TESTS) || test $$? = 5 && test $$parallel = 0
endef

# Prints each `##` heading of a file, and each target that has a comment
LIST_TARGETS = awk -F ' \# ' ' \
	/^\#\# / { print "\n" substr($$0, 4) } \
	/^[a-z-]+:.* \# / { sub(/:.*/, "", $$1); sub(/^study-/, "", $$1); printf "  %-18s %s\n", $$1, $$2 }'

## Every day

setup: $(BIN)/pytest # create .venv with the development tools; PYTHON=python3.12 uses another Python

check: lint types # formatting, lint, types and the rules for imports

# These tests neither wait nor depend on timing
test: WORKERS = $(CORES)
test: setup # the tests of the main job, in tests/core; TESTS=-x passes options to pytest
	$(PYTEST) tests/core -n $(WORKERS) --dist $(DIST) $(TESTS)

regress: .venv/installed # the gate: compare all message counts with the theorems and the baseline; ARGS='-a bully' passes flags on
	$(BIN)/election-bench regress --quiet $(ARGS)

bench: .venv/installed # the default sweep and its report; ARGS='-a mine.py,bully' passes flags on
	@$(BIN)/election-bench run --profile default $(ARGS)

# The pages with slow commands come last and apart, so that no two tests write a page at once
accept: setup # rewrite the transcripts, the snapshots and the pages of the manual; then read the diff
	$(ACCEPT) tests/expected tests/core/algorithms/test_transcripts.py tests/core/project/test_docs.py::test_a_catalogue_is_complete
	$(ACCEPT) tests/expected --area=manual

help: # list these targets
	@$(LIST_TARGETS) Makefile

## Install

setup-all: setup $(BIN)/patroni $(BIN)/playwright .venv/installed-docs # also the clients of real systems, the browser driver and the site generator

package: .venv/installed # build the wheel in dist/
	@rm -rf dist
	$(BIN)/python -m pip wheel --quiet --disable-pip-version-check --no-deps --wheel-dir dist .
	@ls dist/*.whl

clean: # remove .venv, caches and build output
	rm -rf .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .benchmarks build *.egg-info
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

# Only what a run needs; the files below add to it. `setup` installs its tools in the same step.
setup: EXTRAS = [dev]
.venv/installed: pyproject.toml tests/constraints.txt tests/tools/versions.py
	@echo 'Installing into .venv'
	@$(MAKE_VENV)
	@$(BIN)/python -m tests.tools.versions choose > .venv/constraints.txt
	@$(INSTALL) '.$(EXTRAS)' > .venv/install.log 2>&1 || { cat .venv/install.log; exit 1; }
	@touch $@ $(if $(EXTRAS),$(BIN)/pytest)

$(BIN)/pytest: .venv/installed
	@{ test -x $@ && ! test $@ -ot $<; } || $(INSTALL) '.[dev]'
	@touch $@

$(BIN)/patroni: .venv/installed
	$(INSTALL) '.[systems]'
	@touch $@

$(BIN)/playwright: $(BIN)/pytest
	$(INSTALL) '.[browser]'
	@touch $@

.venv/installed-docs: .venv/installed
	$(INSTALL) '.[docs]'
	@touch $@

## More benchmarks

bench-quick: .venv/installed # a first, small sweep and its report
	@$(BIN)/election-bench run --profile quick $(ARGS)

bench-full: .venv/installed # more sizes and more trials
	$(BIN)/election-bench run --profile full $(ARGS)

bench-faults: .venv/installed # crashes, pauses, network partitions and link faults
	$(BIN)/election-bench run --profile faults $(ARGS)

systems: $(BIN)/patroni # failover time and split brain of the real systems that are installed
	$(BIN)/election-bench run --profile $@

systems-full: $(BIN)/patroni # the same with more faults and trials; takes hours, and resumes
	$(BIN)/election-bench run $(if $(wildcard results/$@),--resume,--profile $@) -o results/$@

live: .venv/installed # watch a Raft cluster in the browser, and inject faults
	$(BIN)/election-bench live -a raft -n 5

report: .venv/installed # write the report of a stored run again: make report RUN=results/latest
	$(BIN)/election-bench report $(RUN)

## More tests

lint: setup # the part of `check` without the types
	$(BIN)/ruff format --check .
	$(BIN)/djlint --check bench/report/templates
	$(BIN)/ruff check .
	$(BIN)/pytest --quiet tests/import_rules

types: setup # the types, for Linux, macOS and Windows
	$(BIN)/mypy
	$(BIN)/mypy --config-file tests/mypy-macos.ini
	$(BIN)/mypy --config-file tests/mypy-windows.ini

test-expected: setup # whether the snapshots and the pages of the manual are current, in tests/expected
	$(PYTEST) tests/expected $(TESTS)

test-integration: setup # commands, real processes, real servers and all other areas, in tests/integration
	$(call run_tests,tests/integration)

test-all: test test-expected test-integration # all three, as in CI

test-again: setup # the tests that failed last, one after the other
	$(PYTEST) tests/core tests/expected tests/integration --last-failed --last-failed-no-failures none $(TESTS)

# A job may have only one file
test-nightly: DIST = worksteal
test-nightly: setup # the tests and cases that CI leaves out; AREA=report runs those of one job
	$(call run_tests,tests/core tests/expected tests/integration tests/browser tests/nightly --area=$(or $(AREA),all))

test-package: setup # build the wheel, install it elsewhere and run every command; needs the package index
	$(BIN)/pytest tests/package $(TESTS)

test-windows: package # run the commands of the wheel with a Windows Python under Wine; needs root, wine and micromamba
	$(BIN)/python -m tests.tools.wine dist/*.whl $(TESTS)

test-browser: $(BIN)/playwright # the web pages in a browser, and a notebook in a Jupyter kernel; needs Chromium
	$(BIN)/pytest tests/browser $(TESTS)

test-perf: setup # time elections on real processes with pytest-benchmark, and save them in build/perf.json
	@mkdir -p build
	$(BIN)/pytest tests/perf --benchmark-json=build/perf.json --benchmark-max-time=0.1 --benchmark-columns=median,iqr,min,max,rounds $(TESTS)

## Test the checks themselves

mutants: setup # plant bugs in every algorithm, and count those that the gate finds
	$(BIN)/python -m tests.tools.mutants.plants

$(BIN)/mutmut: $(BIN)/pytest
	$(BIN)/python -m pip install --quiet --disable-pip-version-check --constraint .venv/constraints.txt mutmut==3.10.0
	@touch $@

mutation: $(BIN)/mutmut # mutate the code of rows, aggregates and compare; MUTATE='data --sample 200' does less
	$(BIN)/python -m tests.tools.mutation $(MUTATE)

doubt: setup # fuzz the engines against each other, and reports against their rows: make doubt FOR=8h
	$(BIN)/python -m tests.tools.fuzz_engines --for $(FOR) --seed $$(date +%s)
	$(BIN)/python -m tests.tools.fuzz_claims --for $(FOR) --seed $$(date +%s)

## Repeat a study

STUDY_RULES := bench/tools/studies/studies.mk
-include $(STUDY_RULES)

study: $(addprefix study-,$(filter $(STUDIES),$(NAME))) # list the studies; NAME=papers runs one, and ARGS='...' passes arguments to it
ifeq ($(NAME),)
	@echo "make study NAME=... [ARGS='...'] runs one of these:"
	@$(LIST_TARGETS) $(STUDY_RULES)
else ifneq ($(filter-out $(STUDIES),$(NAME)),)
	$(error no study is called '$(filter-out $(STUDIES),$(NAME))'; choose from $(STUDIES))
endif

## Maintain

pictures: $(BIN)/playwright # take the screenshots of the README; needs Chromium
	$(BIN)/python -m bench.tools.docs.pictures

pages: .venv/installed-docs # build the web site that .github/workflows/pages.yml publishes, in build/pages
	$(BIN)/python -m bench.tools.docs.site

versions: setup # pin the newest compatible dependencies in tests/constraints.txt
	$(BIN)/python -m tests.tools.versions renew
