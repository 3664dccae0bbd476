"""Serve the pages of the `play` command, or write them as standalone files."""

import gzip
import time
from base64 import b64encode
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from threading import Event, Lock, Thread
from typing import Any

import click
import msgspec

from bench._support.atomic_write import replace_file
from bench._support.shared_paths import share_json
from bench.engines.extremes.searched_ids import arrange_ids
from bench.errors import BadInputError, ReadsClockError, reading
from bench.live.main import open_page
from bench.live.private_http_server import PageResponse, PageServer, RequestRefusedError
from bench.play.game import Game, explain_messages
from bench.play.goals import GOAL_LABELS, IN_TERM, Goal
from bench.play.levels import LEVELS, Level
from bench.play.search import MAX_SEARCHED, Search
from bench.play.smaller_games import Setup
from bench.trace.player import fill_template
from bench.trial.format_names_and_units import algorithm_label
from bench.trial.resolve import is_users_code
from bench.trial.scenario import trial_seed
from bench.verify.describe_search_limits import describe_varied
from bench.verify.options import VerifyOptions, make_system
from bench.verify.replay_walk_shrink import find_by_random_walks

PROBE_WALKS = 10
PROBE_STEPS = 60
SEARCH_BATCH = 100  # positions searched per hold of the lock
MAX_PAGE_BYTES = 2_000_000  # for a standalone page
SYSTEMS_REPORT = "../systems/report.html"  # solved levels link to this report, if it exists


def make_game(options: VerifyOptions, in_term: str = IN_TERM) -> Game:
    """Make the game of one algorithm and size."""
    if len(options.algorithms) != 1 or len(options.nodes) != 1:
        raise BadInputError("play one algorithm with one number of nodes, such as: play bully -n 2")
    (algorithm,) = options.algorithms
    (n,) = options.nodes
    with reading("--ids"):
        seed = trial_seed(options.seed, n, 0)
        ids = arrange_ids(options.ids, algorithm, n, seed)
    if is_users_code(algorithm):  # refuse one that reads its clock now, not in the browser
        find_by_random_walks(make_system(options, algorithm, ids), PROBE_WALKS, 1, PROBE_STEPS)
    return Game(make_system(options, algorithm, ids), in_term)


class GamePage:
    """The page of one game, and its routes.

    When the page is first opened, a thread starts to search for the goals. A lock serializes access
    to the game.
    """

    def __init__(
        self,
        options: VerifyOptions,
        heading: Mapping[str, Any],
        in_term: str = IN_TERM,
        smaller: Mapping[str, VerifyOptions] | None = None,
    ) -> None:
        self.game = make_game(options, in_term)
        self.smaller = smaller or {}
        self.steps = (options.schedule or "").split()
        with reading("--replay"):
            end = self.game.follow(self.steps)[-1]
        self.heading = {
            "title": f"{algorithm_label(options.algorithms[0])}, {options.nodes[0]} nodes",
            "goals": GOAL_LABELS,
            # The goal of a counterexample is what it ends with
            "goal": next(iter(self.game.list_goals(end)), Goal.SPLIT_BRAIN),
            **heading,
        }
        self.lock = Lock()
        self.stopped = Event()
        self.searcher: Thread | None = None

    def respond(self, path: str) -> PageResponse:
        """Answer a request for the page or a numbered position, or whether the command runs."""
        if not path:
            self.start_search()
            return PageResponse("text/html; charset=utf-8", self.render().encode())
        if path == "running":
            return PageResponse("text/plain")
        if not path.isdecimal():
            raise RequestRefusedError("there is no such page")
        try:
            with self.lock:
                scene = self.game.describe_position(int(path))
        except ReadsClockError as error:
            raise RequestRefusedError(str(error)) from None
        return PageResponse("application/json", msgspec.json.encode(scene))

    def render(self) -> str:
        """Render the page that fetches positions from the server."""
        with self.lock:
            return self.fill([self.game.describe_position(0)])

    def render_standalone(self) -> str:
        """Render a page that embeds all positions and needs no server.

        Raises:
            BadInputError: if there are too many positions.
        """
        self.search()
        hint = "omit --out to serve the game instead"
        if not self.game.search.is_complete:
            raise BadInputError(f"--out: there are more than {MAX_SEARCHED:,} states; {hint}")
        scenes = [self.game.describe_position(number) for number in sorted(self.game.search.seen)]
        packed = gzip.compress(share_json(scenes), mtime=0)
        text = self.fill(b64encode(packed).decode())
        if len(text) > MAX_PAGE_BYTES:
            size = f"{len(text) / 1e6:.1f} MB"
            raise BadInputError(f"--out: all states take {size}, too much for a page; {hint}")
        return text

    def fill(self, scenes: Any) -> str:
        """Fill the template with a list of positions, or with all of them compressed."""
        return fill_template(
            Path(__file__).with_name("game.html"),
            {
                **self.heading,
                "scope": describe_varied(self.game.system),
                "ids": self.game.system.ids,
                "says": explain_messages(self.game.system.node_class),
                "steps": self.steps,
                "scenes": scenes,
            },
        )

    def start_search(self) -> None:
        """Start the search thread, unless it has been started."""
        with self.lock:
            if self.searcher is None:
                self.game.finishes_with = None
                self.searcher = Thread(target=self.search_and_advise, daemon=True)
                self.searcher.start()

    def search(self) -> None:
        """Search until the search is over or the page is stopped."""
        self.finish(self.game.search)

    def search_and_advise(self) -> None:
        """Search, and if there are too many positions, find a smaller game that has few enough."""
        advice = ""
        try:
            if not self.finish(self.game.search):
                advice = self.find_smaller()
        except ReadsClockError as error:
            click.echo(error, err=True)
        finally:
            self.game.finishes_with = advice

    def find_smaller(self) -> str:
        """Return the flags of the first smaller game whose search finishes, or an empty string."""
        for flags, options in self.smaller.items():
            with suppress(BadInputError):  # as for -n 2 beside three --ids
                with self.lock:
                    game = make_game(options)
                if self.finish(game.search):
                    return flags
        return ""

    def finish(self, search: Search) -> bool:
        """Advance a search until it is over or the page is stopped; return if it is complete."""
        while not search.is_over and not self.stopped.is_set():
            with self.lock:
                search.advance(SEARCH_BATCH)
            time.sleep(0.001)  # otherwise this thread would starve requests of the lock
        return search.is_complete


class GameSite:
    """One game or all levels, served under /1/, /2/, and so on."""

    def __init__(self, setup: Setup | None) -> None:
        self.pages: dict[int, GamePage] = {}
        self.levels = () if setup else LEVELS
        self.systems_report = ""  # the URL of a report on real systems, if there is one
        if setup:
            self.pages[1] = GamePage(setup.options, {}, smaller=setup.smaller)

    def get_page(self, number: int) -> GamePage:
        """Return the page with this number, creating it on first use."""
        if number not in self.pages:
            if not 1 <= number <= len(self.levels):
                raise RequestRefusedError("there is no such page")
            level = self.levels[number - 1]
            heading = level_heading(level, number) | {"measured": self.systems_report}
            self.pages[number] = GamePage(level.verify_options, heading, level.in_term)
        return self.pages[number]

    def respond(self, path: str, posted: bytes | None) -> PageResponse:
        """Route a request to the game that the first path segment names."""
        number, slash, rest = path.partition("/")
        if posted is not None or not slash or not number.isdecimal():
            raise RequestRefusedError("there is no such page")
        return self.get_page(int(number)).respond(rest)

    def stop_searches(self) -> None:
        """Stop all search threads."""
        for page in self.pages.values():
            page.stopped.set()


def level_heading(level: Level, number: int) -> dict[str, Any]:
    """Return the title, texts and goal of a level for the template."""
    return {
        "title": level.title,
        "level": number,
        "levels": len(LEVELS),
        "before": level.before,
        "after": level.after,
        "goals": level.goal_labels,
        "goal": level.goal,
    }


def show_game(setup: Setup | None, out: str | None, port: int, browse: bool) -> None:
    """Write the pages to files, or serve them until an interrupt.

    Without the setup of one game, the pages are the levels.
    """
    site = GameSite(setup)
    if out:
        write_files(site, Path(out))
        return
    with ExitStack() as end:
        try:
            server = end.enter_context(PageServer(site.respond, port))
        except OSError as error:
            reason = f"cannot listen on {port}: {error.strerror}; leave it out"
            raise BadInputError(f"--port: {reason}") from None
        end.callback(site.stop_searches)
        click.echo(f"{server.address}1/\nCtrl-C stops it.")
        if browse:
            open_page(server, "1/")
        with suppress(KeyboardInterrupt):
            # On Windows, Ctrl-C interrupts a sleep, but no wait for a lock. If it comes just
            # before a sleep, Python handles it only afterwards, so each sleep is short
            while True:
                time.sleep(1)


def write_files(site: GameSite, out: Path) -> None:
    """Write one game to a file, or all levels to files in a directory."""
    files = {out: 1}
    if site.levels:
        out.mkdir(parents=True, exist_ok=True)
        if (out / SYSTEMS_REPORT).exists():
            site.systems_report = SYSTEMS_REPORT
        files = {out / f"{number}.html": number for number in range(1, len(site.levels) + 1)}
    for path, number in files.items():
        replace_file(path, site.get_page(number).render_standalone().encode())
        click.echo(path)
