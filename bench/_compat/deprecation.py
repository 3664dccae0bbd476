"""Warn once about each old name, at the line of the program that uses it."""

import sys
import warnings

RETIRED = "bench._compat.retired."
# A retired function has no successor with its arguments, so the warning names the public API
TRY_REPLACEMENT = "election_bench.try_service"
REPORT_REPLACEMENT = "election_bench.read(RUN).summary or `election-bench report RUN`"
IMPORT_MACHINERY = ("importlib", "_frozen_importlib", "pkgutil", "bench._compat.")

warned: set[str] = set()


def name_replacement(target: str) -> str:
    """Return what a program should use, for the right side of a row of `renames.tsv`."""
    if target.startswith(f"{RETIRED}try_steps"):
        return TRY_REPLACEMENT
    if target.startswith(f"{RETIRED}start_up"):
        return "election_bench.run"
    if target.startswith(f"{RETIRED}verify_calls"):
        return "`election-bench verify`"
    if target.startswith(RETIRED):
        return REPORT_REPLACEMENT
    return target.replace(":", ".")


def warn_once(old: str, target: str) -> None:
    """Issue a DeprecationWarning for an old name, unless this process has done so."""
    # The import of a retired module has warned for all of its names
    if old in warned or old.startswith(RETIRED):
        return
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__", "").startswith(IMPORT_MACHINERY):
        frame = frame.f_back
    warnings.warn_explicit(
        f"{old} is deprecated; use {name_replacement(target)}",
        DeprecationWarning,
        frame.f_code.co_filename,
        frame.f_lineno,
        module=frame.f_globals.get("__name__", "<string>"),
    )
    # Not before: where warnings are errors, every use fails, whichever comes first
    warned.add(old)
