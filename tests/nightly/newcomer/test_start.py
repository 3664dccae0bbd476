"""The program fails cleanly if a module is damaged that only a command imports."""

from pathlib import Path

from tests.integration.project import test_start as sampled


def test_a_damaged_module_of_a_command_is_no_interrupt(tmp_path: Path) -> None:
    sampled.test_a_module_that_a_full_disk_cut_off_is_no_interrupt("commands/catalogue", tmp_path)
