"""What copies print: little of it is kept, and it says who leads."""

import os
from threading import Thread

from bench.services.workload.log_capture import CHUNK, MAX_LINE_LENGTH, MAX_LINES, Output


def follow(text: bytes) -> tuple[Output, list[bool]]:
    """The output of a copy that printed a text, and what it said about its leadership."""
    told, (source, sink) = list[bool](), os.pipe()
    output = Output("leader", "lost|no leader", lambda _when, leads, _term: told.append(leads))
    reader = Thread(target=output.follow, args=(source, lambda: True))
    reader.start()
    with open(sink, "wb") as file:
        file.write(text)
    reader.join()
    return output, told


def test_a_line_that_matches_both_patterns_says_that_the_copy_stops() -> None:
    output, told = follow(b"starts\nleader\r\nlost it\nlost leader")
    assert told == [True, False, False]
    assert output.ambiguous == "lost leader"
    assert [line.text for line in output.leadership_lines(0, 1 << 62)] == ["starts", "leader", "lost it", "lost leader"]


def test_a_follower_that_matches_stops_stays_out_of_the_timeline() -> None:
    output, _ = follow(b"no leader\n" * 5 + b"leader\nlost it\n" + b"no leader\n" * 5)
    assert [line.number for line in output.leadership_lines(0, 1 << 62)] == [4, 5, 6, 7]


def test_a_flood_is_bounded_and_hides_no_change() -> None:
    output, told = follow(b"leader\n" + b"x" * 10 * CHUNK + b"\n" + b"flood\n" * 10 * MAX_LINES)
    assert told == [True]
    assert len(output.lines) == MAX_LINES
    assert max(len(line.text) for line in output.lines) <= MAX_LINE_LENGTH
    assert [line.text for line in output.leadership_lines(0, 1 << 62)] == ["leader"]


def test_the_line_that_names_an_error_says_why_a_copy_ended() -> None:
    output, _ = follow(
        b"starts\nthrow new Error('x')\n\nError: no configuration\n    at load.js:3\n\nNode.js v20.20.2\n"
    )
    assert output.last_error() == "Error: no configuration"
    output, _ = follow(b"starts\nbusy\n\n")
    assert output.last_error() == "busy"


def test_only_a_new_kind_of_line_is_news() -> None:
    output, _ = follow(b"try 1\ntry 2\ntry 3\n")
    assert output.last_new_template_ns == output.lines[0].time
    output, _ = follow(b"try 1\ntry 2\nconnected\n")
    assert output.last_new_template_ns == output.lines[2].time


def test_colours_between_two_words_hide_nothing() -> None:
    output, told = follow(b"\x1b[32mno \x1b[1mleader\x1b[0m\n")
    assert told == [False]
    assert output.tail() == "no leader"
