import pytest

from testbed import ClusterFile, Lab
from testbed.functions import build_images
from testbed.web import WebServer

pytest.register_assert_rewrite("tests.system.functions.checks")
from tests.system.functions.checks import assert_all_end_without_a_trace  # noqa: E402


def start_without_functions(lab):
    file = ClusterFile.shipped("functions")
    file["flow"]["closed_linger"] = "1s"
    file["store"]["lease_ttl"] = "5s"
    lab.up(file)
    return WebServer(lab)


@pytest.fixture
def web(lab):
    """Starts configs/functions.yaml in `lab`."""
    return start_without_functions(lab)


@pytest.fixture(scope="module")
def module_web(module_lab):
    return start_without_functions(module_lab)


@pytest.fixture(scope="module", params=["own_user", pytest.param("nobody", marks=pytest.mark.as_root)])
def each_users_module_lab(request):
    with Lab(as_nobody=request.param == "nobody") as made:
        yield made


@pytest.fixture(scope="module")
def each_users_web(each_users_module_lab):
    return start_without_functions(each_users_module_lab)


@pytest.fixture(scope="session")
def images():
    with Lab() as place:  # for a directory that every user may enter
        yield build_images(place.directory)


@pytest.fixture
def users_lab(each_users_module_lab, each_users_web):
    """The tests of a file share a cluster, once for each user. Each test's instances are ended after it, and must leave nothing."""
    lab = each_users_module_lab
    yield lab
    assert_all_end_without_a_trace(lab)
