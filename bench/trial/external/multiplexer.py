"""Serve all nodes of an algorithm from one external program, each in its own slot."""

import os
from copy import copy
from typing import Any

import msgspec

from algorithms.model import Id, Message, Port
from bench._support.exec_errors import LINE_ENDING_HINT, has_crlf_shebang
from bench.trial.external.declaration import Value, make_kinds, read_declaration
from bench.trial.external.process import Process, ProgramError, quote
from bench.trial.external.reaper import UNSTARTED
from bench.trial.external.replies import (
    LONG_NUMBER,
    NO_STATE,
    check_digits,
    explain_reply,
    make_decoder,
)

encode_event = msgspec.json.Encoder().encode
MAX_CACHED_REPLIES = 500_000  # answers that are remembered, of about 500 bytes each


class FirstEvent(msgspec.Struct, omit_defaults=True):
    """The first event of a node: its `View`, and the parameters."""

    node: int
    event: str
    id: Id | None
    ports: tuple[Port, ...]
    n: int | None = None
    diameter: int | None = None
    seed: str | None = None
    parameters: dict[str, Any] = {}


class LaterEvent(msgspec.Struct, omit_defaults=True):
    """Any later event of a node; `suspected` are the ports that its failure detector suspects."""

    node: int
    event: str
    port: Port | None = None
    message: Message | None = None
    name: str | None = None
    record: Value | None = None
    suspected: frozenset[Port] = frozenset()
    state: msgspec.Raw | None = None


AnyEvent = FirstEvent | LaterEvent


class DeclaredProgram:
    """A program and what it declared. A ValueError says why it cannot be used.

    Attributes:
        recalls: whether nodes are copied, to try several events in one state. If the program keeps
            the state itself, every event is then preceded by those that lead to it.
        pure: whether the program keeps nothing, and its answers contain the state of the node,
            which comes back with the next event. Then it has to answer each question only once.
        known: those answers, by question. With one of them, an event takes a tenth of the time.
        remembers: whether answers come from there. Not if the time that the program takes is
            measured.
        free: places of former nodes in the program, which new ones may take.
        most: how many places were ever taken at once.
    """

    def __init__(self, path: str) -> None:
        self.path = path
        self.recalls = False
        self.pure = False
        self.known: dict[bytes, Any] = {}
        self.remembers = True
        self.process: Process | None = None
        self.free: list[int] = []
        self.most = 0
        try:
            process = Process(path)
            self.line = process.read()
            process.end()
            self.declared = read_declaration(self.line)
        except ProgramError as error:
            when = ""
            if not str(error).startswith(UNSTARTED):
                when = " before it declared its algorithm"
                if has_crlf_shebang(path):
                    when += f"; {LINE_ENDING_HINT}"
            raise ValueError(f"{path} {error}{when}{error.ending}") from None
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from None
        self.kinds = make_kinds(self.declared)
        self.decode = make_decoder(self.kinds).decode

    def run(self) -> Process:
        """Return the running program, starting it if needed, also after a fork."""
        process = self.process
        if process is not None and process.alive and process.owner == os.getpid():
            return process
        process = Process(self.path)
        self.process = process
        self.free = []
        self.most = 0
        line = process.read()
        if line != self.line:
            process.fail(f"declared {quote(line)}, which differs from what it declared before,")
        return process

    def stop_recalling(self) -> None:
        """Let new nodes have places of their own again, after a search that copied nodes.

        Otherwise the time of a simulation grows with the square of its events.
        """
        if self.recalls and self.process is not None:
            self.process.end()  # so that no copy frees a place that a new node has
            self.process = None
        self.recalls = False

    def interpret(self, answer: bytes) -> Any:
        """Decode the effects and the state in a reply."""
        try:
            return self.decode(answer)
        except (msgspec.DecodeError, UnicodeDecodeError) as error:
            self.run().fail(explain_reply(answer, self.kinds, error))

    def look_up(self, event: AnyEvent) -> Any:
        """Return the reply of a pure program, from the cache if possible."""
        line = encode_event(event)
        answer = self.known.get(line)
        if answer is not None:
            return answer
        said = self.run().ask(line + b"\n")
        check_digits(self.run(), line, said)
        answer = self.interpret(said)
        if answer.state is NO_STATE:
            self.run().fail("answered without the state that its other answers contain")
        if len(self.known) == MAX_CACHED_REPLIES:
            self.known.clear()
        if self.remembers:
            self.known[line] = answer
        return answer


class NodeSlot:
    """The place of a node in a program that keeps the states of its nodes.

    It is callable, so the explorer does not compare it: the node's `state` says what it may do.

    Attributes:
        told: events of the node with long numbers.
        past: events, each with a checksum of the answer; after the first, only if the program
            `recalls`.
        state: equal for two nodes that were asked the same; only if the program `recalls`.
        number: of the node in the program.
    """

    def __init__(self, program: DeclaredProgram) -> None:
        self.program = program
        self.process = program.run()
        self.told = b""
        self.past: tuple[tuple[AnyEvent, int], ...] = ()
        self.state = b""
        self.number = program.free.pop() if program.free else program.most
        program.most = max(program.most, self.number + 1)

    def __del__(self) -> None:
        # If the program recalls, all nodes take turns at one place, and the number does not matter
        if self.process is self.program.process and not self.program.recalls:
            self.program.free.append(self.number)

    def __deepcopy__(self, memo: Any) -> "NodeSlot":
        self.program.recalls = True
        return copy(self)

    def __call__(self, event: AnyEvent) -> Any:
        """Send an event to the program, and return its reply."""
        event.node = self.number
        line = encode_event(event)
        if LONG_NUMBER.search(line):
            self.told += line
        recalls = self.program.recalls
        answer = self.recall(event) if recalls else self.process.ask(line + b"\n")
        if self.told:
            check_digits(self.process, self.told, answer)
        if type(event) is FirstEvent and not recalls:
            self.past = ((event, hash(answer)),)
        return self.program.interpret(answer)

    def recall(self, event: AnyEvent) -> bytes:
        """Replay a node's history, and return the reply to the next event.

        All nodes take turns in one slot of the program.
        """
        process = self.program.run()
        self.process = process
        for earlier, known in self.past:
            earlier.node = 0
            if hash(process.ask(encode_event(earlier) + b"\n")) != known:
                process.fail("answered differently when the same events came again,")
        event.node = 0
        line = encode_event(event)
        answer = process.ask(line + b"\n")
        self.past = (*self.past, (event, hash(answer)))
        self.state = str(hash((self.state, line, answer))).encode()
        return answer
