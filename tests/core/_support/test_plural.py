"""Numbers with their nouns."""

from bench._support.plural import pluralize


def test_only_one_takes_the_singular():
    assert [pluralize(number, "trial") for number in (0, 1, 1000)] == ["0 trials", "1 trial", "1,000 trials"]
    assert [pluralize(number, "crash", "crashes") for number in (1, 2)] == ["1 crash", "2 crashes"]
