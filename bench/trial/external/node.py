"""Define the `Node` that forwards its events to a program and applies the effects."""

import os
from pathlib import Path
from typing import Any, ClassVar, NoReturn

import msgspec

from algorithms.model import Message, Node, Port
from bench._support.exec_errors import explain_exec_error, explain_format, is_on_noexec_mount
from bench._support.text_files import check_exists
from bench.trial.external.declaration import Value, make_claims, make_parameter
from bench.trial.external.multiplexer import (
    DeclaredProgram,
    FirstEvent,
    LaterEvent,
    NodeSlot,
)
from bench.trial.external.reaper import UNSTARTED
from bench.trial.external.replies import NO_STATE
from bench.trial.loader.infer_class_name import explain_classless
from bench.trial.loader.user_classes import check_source

loaded: dict[str, "type[ProgramNode] | str"] = {}  # each program's algorithm, or why there is none


class SavedValue(Message, frozen=True):
    """What a program saved."""

    value: Value


class ProgramNode(Node):
    """A node whose program handles its events. `load_program` makes a subclass for each program.

    If the program is pure, it needs to know nothing but the `state`. Otherwise the node has a
    `seat` in it.
    """

    __slots__ = ("seat", "state")
    program: ClassVar[DeclaredProgram]

    def __init_subclass__(cls) -> None:
        """Collect no messages or parameters, since the program declares them."""

    @property
    def reported(self) -> dict[str, Any] | None:
        """Return the variables that the program reports, or None if it hides its state."""
        if self.seat is not None:
            return None
        state = msgspec.json.decode(self.state)
        return state if isinstance(state, dict) else {"state": state}

    def init(self) -> None:
        view = self.view
        program = self.program
        self.seat = None
        self.state = b""
        event = FirstEvent(
            0,
            "init",
            view.id,
            tuple(view.ports),
            n=view.n,
            diameter=view.diameter,
            seed=view.seed if program.declared.random else None,
            parameters={name: getattr(self, name) for name in self.parameters},
        )
        # Only its first answer shows whether the program is pure
        if not program.pure:
            self.seat = NodeSlot(program)
            answer = self.seat(event)
            program.pure = answer.state is not NO_STATE
        if program.pure:
            self.seat = None
            answer = program.look_up(event)
        self.apply(answer)
        if self.effects:
            self.fail("answered the event init with an effect other than epoch")

    def on_start(self) -> None:
        self.handle(LaterEvent(0, "start"))

    def receive(self, port: Port, msg: Message) -> None:
        self.handle(LaterEvent(0, "message", port, msg))

    def on_timeout(self, name: str) -> None:
        self.handle(LaterEvent(0, "timeout", name=name))

    def on_suspect(self, port: Port) -> None:
        self.handle(LaterEvent(0, "suspect", port))

    def on_trust(self, port: Port) -> None:
        self.handle(LaterEvent(0, "trust", port))

    def on_recover(self, record: Message | None) -> None:
        saved = record.value if isinstance(record, SavedValue) else None
        self.handle(LaterEvent(0, "recover", record=saved))

    def handle(self, event: LaterEvent) -> None:
        """Hand an event to the program, and record the effects that it answers."""
        event.suspected = self.suspected
        if self.seat is None:
            event.state = msgspec.Raw(self.state)
            self.apply(self.program.look_up(event))
        else:
            self.apply(self.seat(event))

    def apply(self, answer: Any) -> None:
        """Keep the state in an answer, and call the methods that its effects are named after."""
        self.state = bytes(answer.state) if self.seat is None else self.seat.state
        for effect in answer.effects or ():
            name = type(effect).__name__
            match name:
                case "send":
                    if effect.port not in (self.links or self.ports):
                        self.fail(f"sent over port {effect.port}, which it does not have,")
                    self.send(effect.port, effect.msg)
                case "save":
                    self.save(SavedValue(effect.record))
                case "epoch":
                    if effect.number != self.epoch:
                        self.epoch = effect.number
                        self.leader = None
                case "set_timer" if not 0 <= effect.delay < float("inf"):
                    wrong = f"{effect.delay:g}, which is not a time,"
                    self.fail(f"set the timer {effect.name!r} to {wrong}")
                case _:
                    getattr(self, name)(*msgspec.structs.astuple(effect))

    def fail(self, what: str) -> NoReturn:
        """End the program, which did something wrong."""
        self.program.run().fail(what)


# -- from a file to a class ----------------------------------------------------------------------


def load_program(path: str) -> type[ProgramNode]:
    """Load the algorithm that a program declares, or raise a ValueError.

    A program is started only once, even if it fails and is asked for again.
    """
    if path not in loaded:
        try:
            loaded[path] = make_algorithm(path)
        except ValueError as error:
            loaded[path] = str(error)
    found = loaded[path]
    if isinstance(found, str):
        raise ValueError(found)
    return found


def forget() -> None:
    """End all programs, and start them anew when they are next needed."""
    loaded.clear()
    for kind in ProgramNode.__subclasses__():
        if kind.program.process is not None:
            kind.program.process.end()


def check_executable(path: str) -> None:
    """Raise a ValueError if a file is not a program that may be started."""
    check_exists(path)
    is_file = os.path.isfile(path)
    if is_file and os.access(path, os.X_OK):
        return
    # Nothing can be executed on some disks, whatever the mode of the file says
    if is_file and os.stat(path).st_mode & 0o111 and is_on_noexec_mount(path):
        raise ValueError(f"{path} {UNSTARTED}: {explain_exec_error(path, OSError())}")
    unfit = explain_format(path)
    if unfit:
        raise ValueError(unfit)
    hint = f"if it is a program: chmod +x {path}"
    if path.endswith(".py"):
        check_source(path)
        if not Path(path).read_bytes().startswith(b"#!"):
            raise ValueError(explain_classless(path))
        hint += f"; if it holds a class: {path}:Class"
    raise ValueError(f"{path!r} is not an executable file; {hint}")


def make_algorithm(path: str) -> type[ProgramNode]:
    """Create the node class of a program."""
    check_executable(path)
    program = DeclaredProgram(path)
    declared = program.declared
    parameters = {name: make_parameter(option) for name, option in declared.parameters.items()}
    body = {
        "__module__": __name__,
        "program": program,
        "label": declared.label,
        "model": declared.model.make_model(),
        "messages": program.kinds,
        "claims": make_claims(declared, program.kinds),
        "record": SavedValue,
        "parameters": parameters,
        "_handlers": dict.fromkeys(program.kinds, ProgramNode.receive),
    }
    for name, parameter in parameters.items():
        if hasattr(ProgramNode, name) or name in body:
            wrong = f"a parameter cannot be called {name!r}"
            raise ValueError(f"{path}: its declaration is wrong: {wrong}")
        body[name] = parameter.parse(parameter.default)
    return type(os.path.basename(path), (ProgramNode,), body)
