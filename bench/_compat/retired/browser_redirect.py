"""Open a secret address in the browser, without access to its server."""

import webbrowser
from pathlib import Path

from bench.live.main import has_desktop


def open_browser(address: str, folder: Path) -> None:
    """Open `address` through a redirecting file in the private `folder`, if there is a desktop."""
    if not has_desktop():
        return
    redirect = folder / "live.html"
    redirect.write_text(f'<!doctype html><meta http-equiv="refresh" content="0; url={address}">')
    webbrowser.open(redirect.as_uri())
