"""Run an external program that answers each line of input with one line."""

import atexit
import os
import re
import select
import sys
from contextlib import suppress
from itertools import accumulate
from typing import NoReturn

from bench._support.host.children import await_child, start_child
from bench._support.host.fork import is_fork_safe
from bench._support.host.stopwatch import SAMPLE_EVERY, Stopwatch
from bench._support.own_packages import SUITE_ROOT
from bench._support.text_files import MAX_NESTING
from bench.errors import ElectionBenchError
from bench.trial.external import START_TIMEOUT
from bench.trial.external.reaper import supervise_program

ANSWERS_WITHIN = 5.0  # seconds that an answer may take
MAX_REPLY_BYTES = 1 << 20  # bytes
SHOWN_OF_ERRORS = 500  # characters of standard error in a message, from the end
SHOWN_OF_ANSWER = 80  # characters of an answer in a message
FLUSH = "; does it end each answer with a new line, and flush its output then?"
JSON_STRING = re.compile(rb'"(?:[^"\\]|\\.)*+"?')
NOT_BRACKETS = bytes(set(range(256)) - set(b"[]{}"))

# No reaper may inherit these descriptors, because closing them is a signal
_open: set[int] = set()


class ProgramError(ElectionBenchError):
    """A program misbehaved.

    Its `ending` ends the sentence about it: a hint, and the end of what it wrote to standard error.
    """

    def __init__(self, what: str, said: str = "", hint: str = "") -> None:
        super().__init__(what)
        lines = " | ".join(line.strip() for line in said.splitlines() if line.strip())
        self.ending = hint
        if lines:
            self.ending += f"; its standard error ends with: {lines[-SHOWN_OF_ERRORS:]}"


def quote(answer: bytes) -> str:
    """Quote the beginning of a reply, for an error message."""
    text = answer.decode(errors="replace").rstrip("\n")
    if len(text) > SHOWN_OF_ANSWER:
        text = text[:SHOWN_OF_ANSWER] + "…"
    return repr(text)


def is_too_deep(line: bytes) -> bool:
    """Return whether a line of JSON is nested beyond `MAX_NESTING`; its decoder would recurse."""
    # Nearly all replies are too short for that, and are not scanned
    if len(line) <= MAX_NESTING or line.count(b"[") + line.count(b"{") <= MAX_NESTING:
        return False
    brackets = JSON_STRING.sub(b"", line).translate(None, NOT_BRACKETS)
    depths = accumulate(1 if bracket in b"[{" else -1 for bracket in brackets)
    return max(depths, default=0) > MAX_NESTING


def spawn_reaper(path: str, *descriptors: int) -> int:
    """Start a reaper in a fresh interpreter, and return its process id.

    This is slower than a fork. The `descriptors` are those that `supervise_program` takes.
    """
    # They get numbers there that none of them has here, so that none takes another's place
    first = max(descriptors) + 1
    there = range(first, first + len(descriptors))
    moves = [(os.POSIX_SPAWN_DUP2, *pair) for pair in zip(descriptors, there, strict=True)]
    its_input, its_output, lifeline, report = there
    # It needs only `bench` and the standard library, so -S can save the time of `site`
    code = (
        f"import sys; sys.path.insert(0, {SUITE_ROOT!r}); "
        "from bench.trial.external.reaper import supervise_program; "
        f"supervise_program({path!r}, ({its_input}, {its_output}), {lifeline}, {report})"
    )
    command = [sys.executable, "-S", "-P", "-c", code]
    # A program in Python is then as repeatable as a class, whichever command starts it
    return start_child(command, os.environ | {"PYTHONHASHSEED": "0"}, file_actions=moves)


class Process:
    """A running program, with a reaper that ends it.

    The two are not held on one core: for a program in C that made no difference, and one in Go or
    JavaScript, which has several threads, then took 1.2 times as long [measured].

    Attributes:
        owner: the process that it answers. A fork of that process needs a program of its own.
        alive: whether it can be asked.
        input, output: what it reads and writes.
        hears, talks: poll whether it can take more input, and whether it has written anything.
        lifeline: tells the reaper to end it, as soon as this end is closed.
        report: on which the reaper says how it ended.
    """

    def __init__(self, path: str) -> None:
        self.owner = os.getpid()
        self.alive = True
        its_input, self.input = os.pipe()
        self.output, its_output = os.pipe()
        lifeline, self.lifeline = os.pipe()
        self.report, report = os.pipe()
        _open.update((self.input, self.output, self.lifeline, self.report))
        if not is_fork_safe():
            self.reaper = spawn_reaper(path, its_input, its_output, lifeline, report)
        else:
            self.reaper = os.fork()
            if self.reaper == 0:
                for descriptor in _open:
                    os.close(descriptor)
                supervise_program(path, (its_input, its_output), lifeline, report)
        for descriptor in (its_input, its_output, lifeline, report):
            os.close(descriptor)

        os.set_blocking(self.input, False)
        self.hears = select.poll()
        self.hears.register(self.input, select.POLLOUT)
        self.talks = select.poll()
        self.talks.register(self.output, select.POLLIN)
        atexit.register(self.end)

    def ask(self, line: bytes) -> bytes:
        """Send a line, and return the one that answers it.

        Anything but one line in time ends the program with a ProgramError.
        """
        if self.talks.poll(0):
            self.fail(f"wrote {quote(self.read())} after its answer to the event before")
        with suppress(BrokenPipeError):  # it has ended, and reading shows how
            sent = os.write(self.input, line)
            stopwatch = Stopwatch(self.reaper)
            while sent < len(line):
                if not _is_ready(self.hears, stopwatch, ANSWERS_WITHIN):
                    self.fail(f"did not read its standard input for {ANSWERS_WITHIN:g} s")
                sent += os.write(self.input, line[sent:])
        return self.read(ANSWERS_WITHIN)

    def read(self, timeout: float = START_TIMEOUT) -> bytes:
        """Read the next line within a timeout in seconds.

        Raise a ProgramError if there is none, more than one, or one beyond the limits.
        """
        answer = b""
        stopwatch = Stopwatch(self.reaper)
        while not answer.endswith(b"\n"):
            if not _is_ready(self.talks, stopwatch, timeout):
                self.fail_silent(answer, timeout)
            part = os.read(self.output, 1 << 16)
            if not part:
                self.await_end()
                self.fail("")
            answer += part
            if len(answer) > MAX_REPLY_BYTES:
                begins = f"which begins with {quote(answer)}"
                self.fail(f"answered with a line of more than {MAX_REPLY_BYTES:,} bytes, {begins}")
        lines = answer.count(b"\n")
        if lines > 1:
            self.fail(f"answered with {lines} lines instead of one: {quote(answer)}")
        if is_too_deep(answer):
            deep = f"JSON that is nested more than {MAX_NESTING} levels deep"
            self.fail(f"wrote {deep}, which begins with {quote(answer)},")
        return answer

    def await_end(self) -> None:
        """Wait for the reaper to notice the program's exit, after its output has ended.

        That is quick, unless the program only closed its output.
        """
        ending = select.poll()
        ending.register(self.report, select.POLLIN)
        ending.poll(200)

    def fail_silent(self, answer: bytes, timeout: float) -> NoReturn:
        """End the program, which wrote at most a part of a line."""
        what = f"did not answer within {timeout:g} s"
        if answer:
            what = f"did not end its line within {timeout:g} s, after {quote(answer)}"
        self.fail(what, FLUSH)

    def fail(self, what: str, hint: str = "") -> NoReturn:
        """End the program, and raise an exception that says what it did wrong (empty: it ended)."""
        how, _, said = self.end().partition("\n")
        raise ProgramError(what or how or "closed its standard output", said, hint)

    def end(self) -> str:
        """End the program and all that it started.

        Returns how it ended by itself, if it did, and its last words.
        """
        if not self.alive or os.getpid() != self.owner:
            return ""
        self.alive = False
        atexit.unregister(self.end)
        os.close(self.lifeline)
        with open(self.report, "rb") as report:
            said = report.read()
        await_child(self.reaper)
        for descriptor in (self.input, self.output):
            os.close(descriptor)
        _open.difference_update((self.lifeline, self.input, self.output, self.report))
        return said.decode(errors="replace")


def _is_ready(pipe: "select.poll", stopwatch: Stopwatch, timeout: float) -> bool:
    """Wait for a pipe, and return whether it is ready before the stopwatch shows `timeout` (s)."""
    while stopwatch.read() < timeout:
        if pipe.poll(1000 * SAMPLE_EVERY):
            return True
    return False
