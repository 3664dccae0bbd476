"""What is written to a fault log is read back."""

from bench.trial.fault_log import LoggedFault, list_targets, read_fault_log

ENTRIES = {
    "leader-crash: crash 3 (leader) after 0.001200s": ("leader-crash", "crash", 3, True, False, 0.0012),
    "delay:5ms: rate after -0.000010s": ("delay:5ms", "rate", None, False, False, -1e-5),
    "lost-answer: lose answer 0 (leader) after 1.0s": ("lost-answer", "lose answer", 0, True, False, 1),
    "service-crash: crash server 1 (leader) after 2.0s": ("service-crash", "crash", 1, True, True, 2),
    "pause:leader,for=1s: resume 12 after 1.0s": ("pause:leader,for=1s", "resume", 12, False, False, 1),
    "churn:rate=5: crash 2 (follower) after 0.3s": ("churn:rate=5", "crash", 2, False, False, 0.3),
}


def test_every_form_of_an_entry_is_read_and_a_damaged_one_is_left_out():
    text = "; ".join([*ENTRIES, "?"])
    assert read_fault_log(text) == tuple(LoggedFault(*it) for it in ENTRIES.values())
    assert list_targets(text, "crash") == [3, 2]
    assert [it.removes_leader for it in read_fault_log(text)] == [True, False, False, True, False, False]
    assert read_fault_log("") == ()
