"""An update searches each worst case in a job of its own."""

from bench.regress import gate, worst_cases
from bench.regress.worst_cases import WorstCaseJob, check_worst_cases, list_searches


def test_a_series_takes_its_cases_from_the_jobs_of_its_own_algorithm(monkeypatch):
    monkeypatch.setattr(worst_cases, "WORST_SIZES", (3,))
    monkeypatch.setattr(worst_cases, "check_limits", lambda *_: ())
    jobs = [WorstCaseJob(name, {}, search=True) for name in ("chang_roberts", "lelann")]
    found = [gate.run_job(search) for job in jobs for search in list_searches(job)]
    monkeypatch.delattr(worst_cases, "check_worst_case")  # nothing is searched twice
    # n(n + 1)/2 + n if all start, and 3n - 1 if one does
    assert [it.worst.messages for it in check_worst_cases(jobs[0].with_found(found))] == [9, 8]


def test_nothing_is_searched_without_an_update_or_among_heartbeats():
    assert list_searches(WorstCaseJob("ring", {}, search=False)) == []
    assert list_searches(WorstCaseJob("omega", {}, search=True)) == []
