"""Names: labels that tell algorithms apart, and the same algorithm in two runs."""

import pytest

from bench.trial.labels import name_services, pair, unique_labels


@pytest.mark.parametrize(
    ("names", "labels"),
    [
        ("bully tests.helpers.nodes:Doubled", "bully tests.helpers.nodes:Doubled"),
        ("/home/me/base/elect.py:Bully", "elect.py:Bully"),
        ("pr/elect.py:Bully bully", "elect.py:Bully bully"),
        ("ann/elect.py:Bully ann/elect.py:Ring", "elect.py:Bully elect.py:Ring"),
        ("x/ann/elect.py:Bully x/bob/elect.py:Bully", "ann/elect.py:Bully bob/elect.py:Bully"),
        ("ann/v1/elect.py:A bob/v1/elect.py:A bob/v2/elect.py:A", "ann/v1/elect.py:A bob/v1/elect.py:A v2/elect.py:A"),
        ("elect.py:Bully ann/elect.py:Bully", "elect.py:Bully ann/elect.py:Bully"),
        ("./elect.py:Bully elect.py:Bully", "elect.py:Bully elect.py:Bully"),  # the same file
        ("../elect.py:Bully elect.py:Bully", "../elect.py:Bully elect.py:Bully"),
        ("target/release/elector", "./elector"),
        ("./elector b/elector ./bully bully", "./elector b/elector ./bully bully"),
    ],
)
def test_a_label_has_as_much_of_the_folder_as_tells_it_apart(names: str, labels: str) -> None:
    assert list(unique_labels(names.split()).values()) == labels.split()


@pytest.mark.parametrize(
    ("names", "labels"),
    [
        ("a/service.toml b/service.toml", "a b"),
        ("shop/service.toml", "shop"),
        ("service.toml", "service"),
        ("services/etcd.toml", "etcd"),
        ("x/redis/safe.toml x/redis/own.toml x/etcd/safe.toml", "redis/safe own etcd/safe"),
    ],
)
def test_a_service_is_named_by_its_folder(names: str, labels: str) -> None:
    assert list(name_services([*names.split()]).values()) == labels.split()


@pytest.mark.parametrize(
    ("names", "others", "found"),
    [
        ("base/elect.py:A bully", "bully pr/elect.py:A", "pr/elect.py:A bully"),
        ("base/ann/e.py:A base/bob/e.py:A", "pr/bob/e.py:A pr/ann/e.py:A", "pr/ann/e.py:A pr/bob/e.py:A"),
        ("x/ann/e.py:A", "ann/e.py:A bob/e.py:A", "ann/e.py:A"),  # a baseline that knows more
        ("e.py:A bob/e.py:A", "e.py:A", "e.py:A"),
        ("ann/e.py:A bob/e.py:A", "e.py:A", ""),  # either could be meant
        ("e.py:A", "ann/e.py:A bob/e.py:A", ""),
        ("b/elector", "./elector", "./elector"),
        ("./bully e.py:A", "bully e.py:B", ""),
    ],
)
def test_algorithms_of_two_runs_are_paired_by_the_ends_of_their_paths(names: str, others: str, found: str) -> None:
    assert list(pair(names.split(), others.split()).values()) == found.split()
