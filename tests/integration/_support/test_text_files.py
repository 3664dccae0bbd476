"""A text file has the same text, however it was saved."""

from pathlib import Path

import pytest

from bench._support.text_files import decode_text
from bench.trial.network.latency import read_matrix

# The statistics of charset-normalizer take most of these for another encoding, or for none
UNUSUAL = [
    "",
    "δ",
    "fgda≤clc",
    "# coding: cp1252\nplace = 'Zürich'\n",
    "┌─┬─┐\n│δ│²│\n└─┴─┘\n",
    "选举,リーダー,Привет,😀\n",
    "\x1b[31mü\x1b[0m\x07\x0c\x00",
]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("text", UNUSUAL)
def test_unicode_is_never_misread(text: str, encoding: str) -> None:
    assert decode_text(text.replace("\n", "\r\n").encode(encoding)) == text


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_the_last_letter_of_a_large_file_decides(encoding: str) -> None:
    # From 10 MB on, the library decodes only a part at first
    assert decode_text(("1,2\n" * 3_000_000 + "€").encode(encoding))[-2:] == "\n€"


@pytest.mark.parametrize("text", ["é", "ö\u2013ñ", "Zürich \u2013 l\u2019Aquila, 5 µs"])
def test_a_short_file_of_windows_is_read(text: str) -> None:
    assert decode_text(text.encode("cp1252")) == text


def test_another_code_page_loses_only_its_own_letters() -> None:
    assert decode_text("Ping-Statistik für 10.0.0.1".encode("cp850")) == "Ping-Statistik f\x81r 10.0.0.1"


def test_a_matrix_without_its_table_says_so(tmp_path: Path) -> None:
    (tmp_path / "empty.toml").touch()
    with pytest.raises(ValueError, match="it has no round_trip_ms"):
        read_matrix(str(tmp_path / "empty.toml"))
