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
RECALL_SLOTS = 16  # in which the copies of all nodes take turns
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
History = tuple[tuple[AnyEvent, int], ...]  # of a node: events, each with a checksum of the answer


class DeclaredProgram:
    """A program and what it declared. A ValueError says why it cannot be used.

    Attributes:
        recalls: whether nodes are copied, to try several events in one state. If the program keeps
            the state itself, an event may then have to be preceded by those that lead to it.
        histories: what each place has been told, if the program `recalls`; the least recently
            used comes first.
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
        self.histories: dict[int, History] = {}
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
        self.histories = dict.fromkeys(range(RECALL_SLOTS), ())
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
        past: its history; after the first event, only if the program `recalls`.
        state: equal for two nodes that were asked the same; only if the program `recalls`.
        number: of the node in the program.
    """

    def __init__(self, program: DeclaredProgram) -> None:
        self.program = program
        self.process = program.run()
        self.told = b""
        self.past: History = ()
        self.state = b""
        self.number = program.free.pop() if program.free else program.most
        program.most = max(program.most, self.number + 1)

    def __del__(self) -> None:
        # If the program recalls, all nodes share a few places, and the number does not matter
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
        """Return the reply of a copied node to its next event."""
        self.process = self.program.run()
        event.node = 0  # equal histories are equal states, in whatever slot
        line = encode_event(event)
        event.node = self.find_slot()
        answer = self.process.ask(encode_event(event) + b"\n")
        self.past = (*self.past, (event, hash(answer)))
        self.state = str(hash((self.state, line, answer))).encode()
        del self.program.histories[event.node]  # so that it comes last
        self.program.histories[event.node] = self.past
        return answer

    def find_slot(self) -> int:
        """Return a slot of the program that is in this node's state; replay its history if none is.

        Along a single execution one is. With a replay for each event, the time of a random walk
        would grow with the square of its steps.
        """
        histories = self.program.histories
        for slot, history in histories.items():
            if history is self.past:
                return slot
        slot = next(iter(histories))
        for earlier, known in self.past:
            earlier.node = slot
            if hash(self.process.ask(encode_event(earlier) + b"\n")) != known:
                self.process.fail("answered differently when the same events came again,")
        return slot
