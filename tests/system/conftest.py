"""The fixtures of all system tests."""

import os
import signal

import pytest

from testbed import Lab
from testbed.report import Report

SKIPPED = 77  # SKIP_RETURN_CODE in CMakeLists.txt
LOG_LINES = 15


@pytest.fixture
def lab():
    with Lab() as made:
        yield made


@pytest.fixture(scope="module")
def module_lab():
    """For the tests of a file that share one cluster. A fixture of that file starts it."""
    with Lab() as made:
        yield made


@pytest.fixture(params=["own_user", pytest.param("nobody", marks=pytest.mark.as_root)])
def each_users_lab(request):
    """The test runs a second time, as an ordinary user."""
    with Lab(as_nobody=request.param == "nobody") as made:
        yield made


@pytest.fixture
def report():
    """For a test that runs a demo. It fails at the first check that does not hold."""
    return Report(stops_at_failure=True)


def pytest_configure():
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that fixtures take their clusters down


def pytest_runtest_setup(item):
    if item.get_closest_marker("as_root") and os.geteuid() != 0:
        pytest.skip("needs root")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """A failure shows how the logs of its nodes end."""
    report = (yield).get_result()
    if report.failed:
        for each in {value for value in getattr(item, "funcargs", {}).values() if isinstance(value, Lab)}:
            for log in sorted(each.runs.glob("*/*.log")):
                report.sections.append((log.name, "\n".join(log.read_text(errors="replace").splitlines()[-LOG_LINES:])))


def pytest_sessionfinish(session):
    outcomes = session.config.pluginmanager.get_plugin("terminalreporter").stats
    if session.exitstatus == 0 and "skipped" in outcomes and "passed" not in outcomes:
        session.exitstatus = SKIPPED
