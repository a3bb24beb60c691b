"""What `scripts/demo` shows."""

import pytest

from testbed import ClusterFile
from testbed.demos import figure3

pytestmark = pytest.mark.quick


def test_http_flows_cross_their_published_chains(lab, report):
    figure3.run(lab, report, ClusterFile.shipped("figure3"))
