"""Recognise the flags with which a stored run was started."""

import shlex
from collections.abc import Mapping
from typing import Any

import click

from bench.runs.options.profiles import is_users_profile


def repeats_flags(
    command: click.Command, stored: str, options: Mapping[str, Any], profile: str | None
) -> bool:
    """Return whether each option, and the profile, is as in the `stored` command line.

    Such flags resume their run, even if they would start another one under today's defaults. The
    file of a user's profile may have changed, so its name says nothing.
    """
    if profile and is_users_profile(profile):
        return False
    try:
        _, name, *words = shlex.split(stored)
    except ValueError:
        return False
    if name != command.name:
        return False
    # Parsing that flag would reserve standard output
    words = [word for word in words if word != "--json"]
    then = command.make_context(name, words, resilient_parsing=True).params
    now = {**options, "profile": profile} if profile else options
    return all(then.get(option) == value for option, value in now.items())
