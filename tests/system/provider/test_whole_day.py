"""`scripts/demo provider`; and a short day in another order as an ordinary user, whose edges have no offload."""

import pytest

from testbed import Lab
from testbed.demos import provider
from testbed.provider.day import reference_file
from testbed.provider.events import SHORT_DAY, WHOLE_DAY, plan

pytestmark = pytest.mark.long


def test_the_provider_serves_through_the_whole_day(lab, report):
    provider.run(lab, report, reference_file(), plan(WHOLE_DAY))


@pytest.mark.as_root
def test_an_ordinary_users_provider_serves_too(report):
    with Lab(as_nobody=True) as lab:
        provider.run(lab, report, reference_file(), plan(SHORT_DAY, seed=1))
