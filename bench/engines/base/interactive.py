"""Provide what all engines share for interactive trials, whose faults a user injects."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from multiprocessing.connection import Connection
from typing import Generic, TypeVar

from bench.engines.base.interface import Finished
from bench.trial.events import Event
from bench.trial.execution_record import FiredFault
from bench.trial.faults.catalogue import ENDS
from bench.trial.faults.parser import Fault, Faults, parse_fault

Result = TypeVar("Result")  # what an engine returns when the trial ends


class LiveTrialClient(ABC, Generic[Result]):
    """The client side of a live trial: the part of `LiveTrial` that all engines share.

    Attributes:
        result: all that was observed of the trial, or None until it has ended.
    """

    def __init__(self) -> None:
        self.result: Result | None = None

    @property
    @abstractmethod
    def source(self) -> Connection:
        """Return the connection on which the trial's events arrive."""

    @abstractmethod
    def receive_events(self) -> Sequence[Event]:
        """Receive new events, or set `result` if the trial has ended."""

    @abstractmethod
    def request_stop(self) -> None:
        """Ask the trial to stop; its remaining events follow."""

    @abstractmethod
    def report(self, result: Result) -> Finished:
        """Return the trial's row, message counts and log."""

    def read(self, patience: float | None) -> Sequence[Event] | None:
        if self.result is not None:
            return None
        if not self.source.poll(patience):
            return ()
        return self.receive_events()

    def end(self) -> Finished:
        if self.result is None:
            self.request_stop()
        while self.read(None) is not None:
            pass
        assert self.result is not None
        return self.report(self.result)


def to_replayable_faults(fired: Sequence[FiredFault], begin: int) -> Faults:
    """Convert the injections of a trial into faults that any engine can replay.

    The trial started at `begin` (ns). Each injection is paired with the one that ended it, and both
    are renamed after the resulting fault.
    """
    faults: list[Fault] = []
    for one in fired:
        if one.what not in ENDS:
            continue
        times = {"at": one.time - begin}
        end = find_end_of(one, fired)
        if end is not None:
            times["for"] = end.time - one.time
        written = {key: f"{time / 1e9:.3f}s" for key, time in times.items()}
        fault = Fault("strike", {**parse_fault(one.name).parameters, **written})
        faults.append(fault)
        one.name = str(fault)
        if end is not None:
            end.name = str(fault)
    return tuple(faults)


def find_end_of(injection: FiredFault, fired: Sequence[FiredFault]) -> FiredFault | None:
    """Return the injection that ended another, or None."""
    same_fault = (other for other in fired if other.name == injection.name)
    return next((other for other in same_fault if other.what == ENDS[injection.what]), None)
