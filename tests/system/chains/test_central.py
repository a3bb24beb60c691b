"""What `scripts/demo central` shows."""

from testbed.demos import central


def test_only_central_decisions_wait_for_the_centre_and_fail_without_it(lab, report):
    central.run(lab, report, lab.directory / "central.svg")
