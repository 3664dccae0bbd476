"""The study of the CPU model's error."""

from bench.tools.studies import cpu_model


def test_a_line_of_the_table_has_the_median_and_the_signed_worst_error() -> None:
    errors = {("ring", 4, "none"): 0.05, ("ring", 8, "none"): -0.1, ("bully", 4, "leader-crash"): -0.4}
    cells = cpu_model.format_line("one core", "design", errors).strip("| ").split(" | ")
    assert cells[2:] == ["10%", "2 of 3", "-40% (bully, n = 4, leader-crash)"]


def test_the_page_has_a_place_for_the_table() -> None:
    _, _, rest = cpu_model.PAGE.read_text().partition("<!-- cpu-model -->\n")
    assert "<!-- end -->" in rest
