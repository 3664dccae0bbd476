"""Input past a limit is refused in one line. The table in `bench/docs/commands.md` comes from the constants."""

from pathlib import Path

import pytest

from bench._support.text_files import MAX_FILE_BYTES, MAX_NESTING, check_nesting
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.in_process import refusal

DEEP = "[" * 100_000 + "]" * 100_000
DRY_RUN = "run -e simulate -a bully -n 4 -t 1 --dry-run"


@pytest.mark.parametrize(
    ("command", "says"),
    [
        ("verify -a bully -n 10000000000", "too many"),
        ("play bully -n 10000000000 -o level", "too many"),
        (f"{DRY_RUN} -f cascade:10000000000", "at most 100,000"),
        (f"{DRY_RUN} -f churn:rate=1000,for=24h", "at most 100,000"),
        (f"{DRY_RUN} -f random-pauses:length=1ms,every=4ms,for=40s", "at most 1,000 times"),
        ("tune -t 1000000", "too many"),
        ("tune -a etcd -n 10000001 --latency five-regions", "limited to"),
        ("tune -a etcd -n 3 --latency ping.txt", "probes"),
        (f"{DRY_RUN} --latency deep.toml", "nested"),
        ("run --profile deep.toml --dry-run", "nested"),
        ("run --profile dotted.toml --dry-run", "nested"),
        ("run --profile large.toml --dry-run", "larger than"),
        ("run -a deep.toml --dry-run", "nested"),
        ("regress -a bully --baseline deep.json -q", "nested"),
        ("trace run 0", "nested"),
        ("report run", "nested"),
    ],
)
def test_input_far_past_a_limit_is_refused(tmp_path: Path, command: str, says: str) -> None:
    (tmp_path / "deep.toml").write_text(f"algorithms = {DEEP}")
    (tmp_path / "dotted.toml").write_text("a." * 100_000 + "a = 1")
    (tmp_path / "deep.json").write_text(f'{{"a": {DEEP}}}')
    reply = "64 bytes from 192.0.2.7: icmp_seq=1 ttl=60 time=20 ms"
    (tmp_path / "ping.txt").write_text(f"{reply}\n4000000000 packets transmitted, 1 received, 99% packet loss")
    with (tmp_path / "large.toml").open("wb") as file:
        file.truncate(MAX_FILE_BYTES + 1)
    manifest = write_run(tmp_path / "run", [make_trial(0)]) / "manifest.json"
    manifest.write_text(f'{manifest.read_text().rstrip()[:-1]}, "note": {DEEP}}}')
    assert says in refusal(*command.split(), cwd=tmp_path)
    assert not (tmp_path / "results").exists()


def test_only_brackets_outside_of_texts_and_comments_nest() -> None:
    check_nesting("[" * MAX_NESTING + "]" * MAX_NESTING + "[]" * 500)
    check_nesting(f'a = "\\"{DEEP}"\nb = \'{DEEP}\'\n# {DEEP}\nc = """\n{DEEP}"""')
    with pytest.raises(ValueError, match="line 2 is nested"):
        check_nesting("\n" + "{" * (MAX_NESTING + 1))
