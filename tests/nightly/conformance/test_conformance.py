"""The whole catalogue passes the conformance suite, in simulation and at full size on real processes."""

from collections.abc import Iterator
from typing import Any

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.regress.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.regress.oracle.random_scenarios import draw_scenarios
from bench.trial.scenario import Scenario
from bench.verify.conformance.main import check_parity, run_conformance
from bench.verify.rerun import CANNOT_RERUN
from tests.integration.verify import test_conformance as sample
from tests.integration.verify.test_conformance import small_checks as small_checks
from tests.integration.verify.test_verdict_table import read_table

OTHERS = [name for name in ALGORITHMS if name not in sample.SAMPLE]


@pytest.mark.usefixtures("small_checks")
@pytest.mark.parametrize("algorithm", OTHERS)
def test_the_catalogue_passes(algorithm: str) -> None:
    sample.test_the_catalogue_passes(algorithm)


@pytest.mark.parametrize("algorithm", OTHERS)
def test_the_catalogue_only_compares_ids(algorithm: str) -> None:
    sample.test_the_catalogue_only_compares_ids(algorithm)


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_all_of_the_catalogue_passes_on_real_processes(
    algorithm: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    # The test of the table of verdicts makes the same search, unless its cell lowers the limit
    if "--limit" not in read_table()[algorithm]["-n 3"]:
        monkeypatch.setattr("bench.verify.conformance.model_checks.verify_by_default", lambda _: None)
    assert run_conformance(algorithm, "processes") == 0
    assert CANNOT_RERUN not in capsys.readouterr().out


def test_parity_sees_an_engine_that_forgets_the_class_of_a_long_message(monkeypatch: pytest.MonkeyPatch) -> None:
    def hasten(*given: Any) -> Iterator[Scenario]:
        return (msgspec.structs.replace(scenario, horizon=4) for scenario in draw_scenarios(*given))

    monkeypatch.setattr("bench.verify.conformance.schedule_checks.draw_scenarios", hasten)
    with pytest.raises(
        NonconformingError,
        match=r"message_padding:tests%2Ehelpers%2Eforgetful%3AOmega",
    ):
        check_parity("tests.helpers.forgetful:Omega", CheckedSimulator())
