"""`scripts/demo provider --short`. $GLOCAL_SEED draws another order of its events."""

import os

import pytest

from testbed.demos import provider
from testbed.provider.day import reference_file
from testbed.provider.events import SHORT_DAY, plan

pytestmark = [pytest.mark.quick, pytest.mark.long]


def test_the_provider_serves_through_a_short_day(lab, report):
    seed = int(os.environ.get("GLOCAL_SEED", 0))
    print(f"GLOCAL_SEED={seed}")
    provider.run(lab, report, reference_file(), plan(SHORT_DAY, seed))
