"""What `scripts/demo openflow` shows."""

from testbed.demos import openflow


def test_switches_carry_figure_3_and_its_connections_outlive_controller_and_switch(lab, report):
    openflow.run(lab, report)
