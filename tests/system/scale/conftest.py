"""Sizes. docs/performance.md has figures of larger ones than these."""


def pytest_addoption(parser):
    sizes = parser.getgroup("sizes of tests/system/scale")
    sizes.addoption("--edges", type=int, default=20, help="besides the four of Figure 3")
    sizes.addoption("--tenants", type=int, default=12)
    sizes.addoption("--each", type=int, default=2, help="firewalls of a tenant; one takes 8 MiB")
    sizes.addoption("--datacentres", type=int, default=2, help="for the tenants' firewalls")
    sizes.addoption("--period", default="200ms", help="of those firewalls' health checks")
