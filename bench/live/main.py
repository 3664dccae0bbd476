"""Serve the page of the `live` command on localhost."""

import os
import re
import webbrowser
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import click
import msgspec

from bench._support.host.marks import unmarked
from bench._support.host.platforms import IS_MACOS, IS_WINDOWS
from bench._support.process_setup import handle_termination
from bench._support.shell_commands import format_command
from bench.errors import BadInputError
from bench.live.private_http_server import PageResponse, PageServer, RequestRefusedError
from bench.live.save_run import RunRecorder
from bench.live.session import (
    IDLE_TIMEOUT_S,
    KEEPALIVE_INTERVAL_S,
    SLOW_HOP,
    LiveSession,
    ViewerRequest,
)
from bench.runs.options.timeout_room import read_measured
from bench.trace.player import fill_template, format_player
from bench.trial.format_names_and_units import algorithm_label, join_names
from bench.trial.scenario import Scenario


class LiveSite:
    """The routes of the live page."""

    def __init__(self, session: LiveSession) -> None:
        self.session = session

    def respond(self, path: str, posted: bytes | None) -> PageResponse:
        """Answer a request for the page, the view stream, the recording or an action."""
        match path:
            case "wish" if posted is not None:
                notice = self.session.handle(msgspec.json.decode(posted, type=ViewerRequest)) or ""
                return PageResponse("text/plain; charset=utf-8", notice.encode())
            case "views" if posted is None:
                return PageResponse("text/event-stream", self.session.follow())
            case "election.html" if posted is None:
                name = re.sub(r"\W+", "-", algorithm_label(self.session.algorithm))
                player = format_player(self.session.trial.record())
                return PageResponse("text/html; charset=utf-8", player.encode(), f"{name}.html")
            case "" if posted is None:
                return PageResponse("text/html; charset=utf-8", self.render().encode())
        raise RequestRefusedError("there is no such page")

    def render(self) -> str:
        """Render the page."""
        session = self.session
        trial = session.trial
        title = algorithm_label(session.algorithm)
        # A real system has no messages to show, and no measured values
        missing = list_missing_measured(trial.scenario) if session.classes else []
        if missing and not trial.scenario.parameters:
            title += " (textbook)"
        variant = f"Unlike here, run and trace use {join_names(missing)}." if missing else ""
        return fill_template(
            Path(__file__).with_name("live.html"),
            {
                "title": title,
                "variant": variant,
                "ids": trial.scenario.ids,
                "kinds": [*session.classes],
                "hop": SLOW_HOP,
                "keepalive": KEEPALIVE_INTERVAL_S,
                "paces": [*session.paces],
                "possible": trial.possible,
                "service": trial.service,
            },
        )


def list_missing_measured(scenario: Scenario) -> list[str]:
    """Return the measured values that a trial does not have, as `name=value`."""
    declared = scenario.node_class.parameters
    missing = []
    for name, measured in read_measured(scenario.node_class).items():
        if scenario.parameters.get(name, declared[name].default) != measured:
            missing.append(f"{name}={measured}")
    return missing


def show_live(options: Mapping[str, Any], out: str | None, port: int, browse: bool) -> None:
    """Serve the page until an interrupt, or until it has had no viewer for too long."""
    recorder = RunRecorder(out) if out else None
    session = LiveSession(options, keep=recorder.append if recorder else None)
    minutes = f"{IDLE_TIMEOUT_S / 60:g} minutes"
    handle_termination(session.interrupt)
    with suppress(KeyboardInterrupt), ExitStack() as end:
        server: PageServer | None = None
        # `run` yields each trial once it has begun. The page shows a trial, so the server starts
        # with the first
        for _ in session.run():
            if server is not None:  # a later trial, on the same page
                continue
            server = end.enter_context(start_server(session, port))
            end.callback(session.close)
            click.echo(f"{server.address}\nCtrl-C stops it, as do {minutes} without a viewer.")
            if browse:
                open_page(server)
    if recorder is not None and recorder.run is not None:
        click.echo(f"The trials are stored; see: {format_command('report', recorder.out)}")
    if session.is_abandoned():
        click.echo(f"Stopped after {minutes} without a viewer.")


def start_server(session: LiveSession, port: int) -> PageServer:
    """Serve the page of a session.

    Raises:
        BadInputError: if the port is taken.
    """
    try:
        return PageServer(LiveSite(session).respond, port)
    except OSError as error:
        reason = f"cannot listen on {port}: {error.strerror}; leave it out"
        raise BadInputError(f"--port: {reason}") from None


def has_desktop() -> bool:
    """Return whether a browser would open in a window, and not take over the terminal."""
    return IS_MACOS or IS_WINDOWS or "DISPLAY" in os.environ or "WAYLAND_DISPLAY" in os.environ


def open_page(server: PageServer, page: str = "") -> None:
    """Open a page in the user's browser, if there is a desktop.

    Other users can read the browser's command line, so it gets a single-use address. A private file
    would not do: Ubuntu's browsers are snaps, which cannot see the temporary directory.
    """
    if has_desktop():
        with unmarked():  # the browser is the user's
            webbrowser.open(server.single_use_address(page))
