import shutil

import pytest

from testbed.machines import Machines


@pytest.fixture(scope="module")
def oor_lab():
    if not shutil.which("oor"):
        pytest.skip("needs Open Overlay Router, which scripts/setup installs")
    with Machines() as made:
        yield made
