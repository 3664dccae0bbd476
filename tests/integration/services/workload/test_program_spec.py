"""Placeholders, and the shipped `service.toml` files."""

from pathlib import Path

import pytest

from bench.services.workload.program_spec import PLACEHOLDER, Program, fill_command, fill_placeholders
from bench.services.workload.service_toml import load_service
from tests import ROOT

ADDRESSES = ["a", "b", "c"]
VALUES = {"dir": "/own", "shared": "/all", "env:URL": "redis://x"}


@pytest.mark.parametrize(
    ("text", "filled"),
    [
        ("{id} {address}:1 {peers:7}", "2 b:1 a:7,b:7,c:7"),
        ("{peers:n{id}=http://{address}:2380}", "n1=http://a:2380,n2=http://b:2380,n3=http://c:2380"),
        ("{others:{address}}", "a,c"),
        ("{others:7000} {others} {peers} {each:7}", "a:7000,c:7000 a,c a,b,c a:7\nb:7\nc:7"),
        ("${others:-none}", "${others:-none}"),
        ("s { {each:join { at = {address} }} }", "s { join { at = a }\njoin { at = b }\njoin { at = c } }"),
        ("{dir} {shared} {env:URL}", "/own /all redis://x"),
        ('${dir} {"key": 1} {env:UNSET}', '${dir} {"key": 1} {env:UNSET}'),
    ],
)
def test_placeholders_are_filled_in(text: str, filled: str) -> None:
    assert fill_placeholders(text, 1, ADDRESSES, VALUES) == filled


@pytest.mark.parametrize(
    ("word", "unknown"),
    [
        ("--port={port}", "{port}"),
        ("{peers:n{id}={host}}", "{host}"),
        ("{others: 7000}", "{others: 7000}"),
        ("{dir:7000}", "{dir:7000}"),
        ("exec server --join {other:7000}", "{other:7000}"),
        ("exec server --join {nodes:7000}", "{nodes:7000}"),
        ("exec server --name {ID}", "{ID}"),
        ("{peers:n{id}={address}:1}", None),
        ("${HOME}%{http_code}{{name}}{}", None),
        ('{"key":1}', None),
        ("server | awk '{print}'", None),
        ("for idx in x: print(f'{idx:3} {name}')", None),
    ],
)
def test_an_unknown_placeholder_is_refused_but_other_braces_are_not(word: str, unknown: str | None) -> None:
    problem = Program(command=["x", word]).validation_error()
    assert (problem and problem.partition(" is no placeholder")[0]) == (unknown and f"command: {unknown}")


def test_an_option_is_repeated_for_each_replica() -> None:
    words = fill_command(["a b", "{each:-j {address}}"], 0, ADDRESSES, VALUES)
    assert words == ["a b", "-j", "a", "-j", "b", "-j", "c"]


def test_only_addresses_need_network_namespaces() -> None:
    assert not Program(command=["x", "{id}", "{dir}"]).needs_addresses
    assert Program(command=["x"], files={"conf": "{address}"}).needs_addresses
    assert Program(command=["x", "{others:n{id}}"]).needs_addresses


@pytest.mark.parametrize("path", sorted((ROOT / "bench/docs/services").glob("*.toml")), ids=lambda path: path.stem)
def test_a_shipped_server_has_its_own_network_and_reports_its_term(path: Path) -> None:
    program = load_service(str(path)).program
    assert program.needs_addresses
    assert program.reports_terms
    for text in (*program.command, *program.files.values()):
        assert not PLACEHOLDER.search(fill_placeholders(text, 0, ADDRESSES, VALUES))
