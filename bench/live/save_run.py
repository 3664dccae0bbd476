"""Store the trials of a live session as an ordinary run."""

from pathlib import Path

import msgspec

from bench._support.shell_commands import typed_command
from bench.engines.base.interface import Finished, Settings
from bench.runs.start_or_resume import record_environment, start_run
from bench.runs.storage.writer import Run


class RunRecorder:
    """A run that grows by one trial at a time.

    Raises:
        BadInputError: if a run cannot be created at `out`.
    """

    def __init__(self, out: str) -> None:
        Run.check_new(Path(out), can_resume=False)
        self.out = out
        self.settings = list[Settings]()  # of each trial
        self.run: Run | None = None  # None before the first trial

    def append(self, settings: Settings, finished: Finished) -> None:
        """Store a trial with the settings that reproduce it."""
        row, kinds, log = finished
        number = len(self.settings)
        self.settings.append(settings)
        if self.run is None:
            self.run = start_run(settings, self.out, typed_command())
            record_environment(self.run)
        run = self.run
        first, *others = self.settings
        run.manifest.settings = msgspec.structs.replace(first, also=tuple(others))

        row.run = run.folder.name
        row.trial = number
        if log is not None:
            log.run = row.run
            log.trial = number
        run.append(row, [msgspec.structs.replace(kind, trial=number) for kind in kinds], log)
        run.finish()
