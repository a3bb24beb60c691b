"""What `scripts/demo subscribers` shows."""

from testbed.demos import subscribers


def test_a_list_and_radius_accounting_fill_the_sets_of_a_service(lab, report):
    subscribers.run(lab, report)
