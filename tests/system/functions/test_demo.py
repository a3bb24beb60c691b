"""What `scripts/demo functions` shows."""

from testbed.demos import functions


def test_a_download_survives_the_death_of_each_of_five_functions(lab, report):
    functions.run(lab, report)
