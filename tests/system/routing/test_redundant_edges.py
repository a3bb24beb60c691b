"""What `scripts/demo border` shows beyond the provider's day."""

from testbed.demos import border


def test_an_unplugged_edge_breaks_no_connection_and_a_drained_one_loses_no_packet(lab, report):
    border.run(lab, report, ["unplug", "drain"])
