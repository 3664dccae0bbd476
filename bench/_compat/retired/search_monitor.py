"""Keep the callback by which a search once noted its progress."""

from bench._support.progress_clock import note_progress
from bench.verify.model_check import has_memory_left


class ProgressMonitor:
    """Notes the progress of a search, and ends it before it fills the memory."""

    def __init__(self, heading: str) -> None:
        self.heading = heading
        note_progress(heading)

    def __call__(self, states: int) -> bool:
        note_progress(f"{self.heading}: {states:,} states so far")
        return has_memory_left()
