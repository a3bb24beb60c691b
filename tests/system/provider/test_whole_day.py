"""`scripts/demo provider`; and short days in other orders: with edges that pull their state, and as an ordinary user, whose
edges have no offload."""

import pytest

from testbed import Lab
from testbed.demos import provider
from testbed.provider.day import reference_file
from testbed.provider.events import SHORT_DAY, WHOLE_DAY, plan

pytestmark = pytest.mark.long


def test_the_provider_serves_through_the_whole_day(lab, report):
    provider.run(lab, report, reference_file(), plan(WHOLE_DAY))


def test_edges_that_pull_their_state_on_demand_serve_too(lab, report):
    file = reference_file()
    file["store"] = {"cache": {"entries": 1}}
    provider.run(lab, report, file, plan(SHORT_DAY, seed=2))


@pytest.mark.as_root
def test_an_ordinary_users_provider_serves_too(report):
    with Lab(as_nobody=True) as lab:
        provider.run(lab, report, reference_file(), plan(SHORT_DAY, seed=1))
