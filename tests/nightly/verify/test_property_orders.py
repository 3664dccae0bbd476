"""`verify` searches every order of a declared property, or the values that the user gives."""

from tests.integration.verify.test_property_orders import verify


def test_a_bug_in_one_order_is_found_also_if_the_user_gives_the_values(tmp_path):
    assert "--ids 1,2,3 --crashes 0 --property battery=100/67/100" in verify("WrongInOneOrder", tmp_path).replay
    # Only with the middle id at the last position, which no symmetry may leave out
    assert ",2 --crashes" in verify("WrongInOneOrder", tmp_path, properties="battery=9/9/1").replay


def test_a_pass_says_which_values_it_covers(tmp_path):
    assert verify("Fittest", tmp_path).reason.endswith("with every order of battery, with ties and without")
    fixed = verify("WrongOnTies", tmp_path, properties="battery=1/2/3")
    assert (fixed.replay, fixed.reason.endswith("only the given values of battery")) == (None, True)
