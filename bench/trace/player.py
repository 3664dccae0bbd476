"""Render one trial as an HTML page to step through.

It shows the nodes, the messages in flight, and a description of each step. The page is
self-contained: `player.html` with the `Playback` embedded, `player.js`, and `stage.js`, which also
draws live elections.
"""

from pathlib import Path
from typing import Any

from bench._support.shared_paths import share_json
from bench.trace.playback import make_playback
from bench.trial.events import Log

TEMPLATE_DIRECTORY = Path(__file__).parent
SHARED_PARTS = ("stage.css", "stage.js", "alert.css", "alert.js")


def fill_template(template: Path, data: Any) -> str:
    """Return a template with its data and the CSS and JavaScript that it names embedded."""
    html = template.read_text(encoding="utf-8")
    shared = [TEMPLATE_DIRECTORY / name for name in SHARED_PARTS]
    own = [template.with_suffix(suffix) for suffix in (".css", ".js")]
    for part in (*shared, *own):
        if part.name.upper() in html:
            # Indentation and comments would only add to the size of every page
            lines = map(str.lstrip, part.read_text(encoding="utf-8").splitlines())
            code = "".join(f"{line}\n" for line in lines if not line.startswith("//"))
            html = html.replace(part.name.upper(), code)
    return html.replace('"TRIAL"', format_script_data(data))


def format_script_data(data: Any) -> str:
    """Return data as JSON for a script element, with `<` escaped so that it cannot end it."""
    return share_json(data).decode().replace("<", "\\u003c")


def format_player(log: Log) -> str:
    """Return the HTML player of a trial."""
    return fill_template(TEMPLATE_DIRECTORY / "player.html", make_playback(log))
