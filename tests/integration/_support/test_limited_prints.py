"""A `print` in an algorithm does not bury the verdict of a check."""

import logging
import sys

from bench._support.host.limited_prints import SHOWN_LINES, limit_prints
from bench._support.host.worker_pool import map_in_order
from bench._support.text_tables import print_rows
from tests.helpers.commands import run_command
from tests.helpers.gate import LCR
from tests.helpers.nightly import parametrize

LOUD = LCR.replace("        self.on_start()\n", "        self.on_start()\n        print('token', msg.id)\n")


def test_the_first_lines_are_shown_and_all_are_counted(capfd):
    with limit_prints():
        logger = logging.Logger("mine")
        logger.addHandler(logging.StreamHandler())
        for number in range(100):
            print("out", number)
            print("err", number, file=sys.stderr)
            logger.warning("log")
        list(map_in_order(print, range(50)))
        print_rows(["ours"], [["is shown"]])
    out, err = capfd.readouterr()
    *shown, count = err.splitlines()
    assert (shown[:3], len(shown)) == (["out 0", "err 0", "log"], SHOWN_LINES)
    assert count == "election-bench: the algorithm printed 350 lines; only the first 20 are shown"
    assert out.split()[-2:] == ["is", "shown"]


def test_a_few_lines_need_no_count(capfd):
    with limit_prints():
        print("no newline", end="")
    assert capfd.readouterr() == ("", "no newline\n")


@parametrize(
    "words",
    ["verify -a loud.py -n 3 --crashes 0 --timelines 0"],
    nightly=["regress -a loud.py --max-messages 0 -x", "verify --conformance loud.py -e processes"],
)
def test_a_check_ends_with_the_count_and_its_verdict(words, tmp_path):
    (tmp_path / "loud.py").write_text(LOUD.replace('failures="none",', 'failures="none", max_id=16,'))
    done = run_command("election-bench", *words.split(), cwd=tmp_path, together=True, environment={"CI": ""})
    *lines, count, verdict = done.stdout.splitlines()
    assert sum(line.startswith("token") for line in lines) == SHOWN_LINES
    assert count.startswith("election-bench: the algorithm printed ")
    assert verdict.startswith(("PASS", "FAIL"))
