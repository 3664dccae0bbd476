# Part of the Makefile: `make study NAME=ttl` runs `study-ttl`, and `make study` lists these comments.

## Algorithms

study-families: .venv/installed # message complexity of all algorithms for rings and complete graphs
	$(BIN)/election-bench run --profile families $(ARGS)

study-papers: .venv/installed # three published results; rewrites bench/docs/studies/papers.md
	$(BIN)/python -m bench.tools.studies.papers $(ARGS)

study-raft-paper: .venv/installed # the evaluation in the Raft paper
	$(BIN)/election-bench run --profile raft-paper --no-report $(ARGS)
	$(BIN)/python -m bench.tools.studies.raft_paper results/latest

study-rankings: setup # whether the findings of make bench hold with other seeds, detectors and cuts
	$(BIN)/python -m bench.tools.studies.rankings $(ARGS)

study-survivors: .venv/installed # re-election among the survivors of a crash
	$(BIN)/python -m bench.tools.studies.survivors $(ARGS)

## Real systems

study-systems: setup $(BIN)/patroni # add trials to the most quoted cells of results/systems
	$(BIN)/python -m bench.tools.studies.systems $(ARGS)

study-cuts: setup $(BIN)/patroni # real etcd and ZooKeeper beside their models under partial partitions; resumes; needs network namespaces
	$(BIN)/python -m bench.tools.studies.cuts $(ARGS)

study-ttl: $(BIN)/patroni # how short a lease can be; takes an hour
	$(BIN)/election-bench run --profile ttl $(ARGS)

study-libraries: setup $(BIN)/patroni # install and measure existing lock libraries; resumes
	$(BIN)/python -m bench.tools.studies.libraries $(ARGS)

study-raft-libraries: setup # four Raft libraries beside our Raft; needs Debian 12, gcc, and Go 1.25 or micromamba; SEED=2 only prints
	$(BIN)/python -m pip install --quiet --disable-pip-version-check --constraint .venv/constraints.txt pysyncobj
	$(BIN)/python -m bench.tools.studies.raft_libraries $(SEED) $(ARGS)

study-historic-bugs: setup # reproduce election bugs that were reported in real software
	$(BIN)/python -m bench.tools.studies.historic_bugs $(ARGS)

study-endurance: setup $(BIN)/patroni # the recipes under continuous faults; needs Redis, PostgreSQL, etcd and ZooKeeper
	$(BIN)/python -m bench.tools.studies.endurance --for $(FOR) $(ARGS)

## Accuracy of the suite

study-coverage: setup # how often one run's intervals cover the other runs' medians: ARGS='RUN RUN'
	$(BIN)/python -m bench.tools.studies.coverage $(ARGS)

study-ratios: setup # how often one of two equal algorithms is called better or worse; needs an idle machine
	$(BIN)/python -m bench.tools.studies.ratios $(ARGS)

study-virtual-clock: setup # the virtual clock beside the simulator, up to 256 nodes and under load; needs an idle machine
	$(BIN)/python -m bench.tools.studies.virtual_clock $(ARGS)

study-two-leaders: setup # whether real processes and the simulator have two leaders under the same faults
	$(BIN)/python -m bench.tools.studies.two_leaders $(ARGS)

study-critical-path: setup # whether the critical path predicts the effect of slower links and longer timers
	$(BIN)/python -m bench.tools.studies.critical_path $(ARGS)

study-real-work: setup # the virtual clock beside the wall clock, for handlers that hash, sleep or do I/O; needs an idle machine
	$(BIN)/python -m bench.tools.studies.real_work $(ARGS)

study-link-delay: setup # the times of make bench beside trials that run alone, and beside simulation; needs an idle machine
	$(BIN)/python -m bench.tools.studies.link_delay $(ARGS)

study-cpu-model: setup # the error of the simulator's CPU model; needs an idle machine
	$(BIN)/python -m bench.tools.studies.cpu_model $(ARGS)

study-hosts: setup # elections over TCP beside their simulation; needs network and time namespaces
	$(BIN)/python -m bench.tools.studies.hosts $(ARGS)

study-asyncio-sockets: setup # two asyncio programs on real sockets beside both engines; needs Linux and an idle machine
	$(BIN)/python -m bench.tools.studies.asyncio_sockets $(ARGS)

study-tune-accuracy: setup $(BIN)/patroni # the predictions of tune beside real etcd; needs network namespaces
	$(BIN)/python -m bench.tools.studies.tune_accuracy $(ARGS)

study-tune-stalls: setup $(BIN)/patroni # how long etcd stalls with the flags that tune recommends; needs network namespaces
	$(BIN)/python -m bench.tools.studies.tune_stalls $(ARGS)

study-known-bugs: setup # which check finds each known bug of an algorithm
	$(BIN)/python -m tests.tools.known_bugs $(ARGS)

study-timeline-overlaps: setup # how often each pair of faults overlaps in the timelines of verify
	$(BIN)/python -m bench.tools.studies.timeline_overlaps $(ARGS)

study-false-alarms: setup # how often the gate fails although nothing has changed
	$(BIN)/python -m tests.tools.mutants.false_alarms $(ARGS)

study-gated-bench: setup # whether the gate fails edits that change a message count of make bench
	$(BIN)/python -m bench.tools.studies.gated_bench $(ARGS)

study-small-rises: setup # which small rises the gate catches in elections with random timers
	$(BIN)/python -m tests.tools.mutants.small_rises $(ARGS)

## Speed of the suite

study-perf: setup # speed compared with other tools; needs an idle machine
	$(BIN)/pytest tests/perf --benchmark-columns=median,iqr,rounds --benchmark-sort=name --benchmark-autosave $(if $(wildcard .benchmarks/*/*.json),--benchmark-compare)
	$(BIN)/python -m bench.tools.studies.perf $(ARGS)

study-commands: setup # how long each command and function takes, on a small and a large input; needs an idle machine
	$(BIN)/python -m bench.tools.studies.commands $(ARGS)

study-scale: .venv/installed # up to 4,000 processes; needs 8 GB of memory and an idle machine
	$(BIN)/election-bench run --profile scale $(ARGS)

study-reaction: $(BIN)/playwright # how fast the page of live reacts; needs Chromium and an idle machine
	$(BIN)/python -m bench.tools.studies.reaction $(ARGS)

STUDIES := $(shell sed -n 's/^study-\([a-z-]*\):.*/\1/p' $(STUDY_RULES))
.PHONY: $(addprefix study-,$(STUDIES))
