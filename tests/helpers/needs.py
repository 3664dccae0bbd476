"""Needs: what a test asks of the machine beside Python. Without it the test is skipped, and says what to install.

A test that starts a program begins with `need("git")`. A nightly job runs the tests on a machine that has none.
"""

import shutil

import pytest

from bench._support.host.platforms import IS_LINUX
from bench.services.catalogue import missing_dependencies
from bench.services.harness.resolve_adapter import load_adapter
from bench.services.infra import pid_namespace
from bench.services.infra.netns import VirtualNetwork, namespace_hint

PACKAGES = {  # of Debian, by program
    "gcc": "gcc libc6-dev",
    "git": "git",
    "go": "golang-go",
    "ip": "iproute2",
    "node": "nodejs",
    "npm": "npm",
    "pdflatex": "texlive-latex-recommended",
    "unshare": "util-linux",
}


def need_linux() -> None:
    """Skip the test on any other system."""
    if not IS_LINUX:
        pytest.skip("it needs Linux")


def need(*programs: str) -> None:
    """Skip the test unless these programs are installed."""
    for program in programs:
        if shutil.which(program) is None:
            pytest.skip(f"{program} is not installed: apt install {PACKAGES.get(program, program)}")


def need_system(name: str) -> None:
    """Skip the test unless a real system or a recipe is installed, with its service and its client."""
    need_linux()
    if missing := missing_dependencies(load_adapter(name)):
        pytest.skip("; ".join(f"{part} is not installed: {how}" for part, how in missing.items()))


def need_networks() -> None:
    """Skip the test unless this machine lets the suite make networks of its own."""
    need_linux()
    if not VirtualNetwork.is_allowed():
        pytest.skip(f"this machine forbids network namespaces: {namespace_hint()}")


def need_containers() -> None:
    """Skip the test unless this machine lets the suite start a program as process 1."""
    need_linux()
    if not pid_namespace.is_allowed():
        pytest.skip(f"this machine forbids process namespaces: {namespace_hint()}")
