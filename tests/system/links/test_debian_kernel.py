"""The kernel offload and merged frames on Debian's own kernel, in an emulated machine (scripts/guest). It is older than many that
developers run: its verifier is stricter, it can't take a tunnel's headers off a whole frame, and it refuses merged datagrams."""

import subprocess

import pytest

from testbed import TOOLS, TOP

pytestmark = pytest.mark.long

NO_GUEST = 4


def run_in_guest(*command):
    done = subprocess.run([TOP / "scripts" / "guest", *command], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode == NO_GUEST and "guest: exit" not in done.stdout:
        pytest.skip(done.stdout)
    assert done.returncode == 0, done.stdout


def test_the_offloads_own_tests_pass():
    run_in_guest(TOOLS.parent / "dataplane" / "dpdk" / "offload_netns_test", "[kernel]")


def test_an_lcore_merges_what_the_kernel_takes_and_sends_the_rest_singly():
    run_in_guest(TOOLS.parent / "dataplane" / "dpdk" / "dpdk_netns_test", "*merged frame*")


def test_functions_get_merged_frames():
    run_in_guest("python3", "-m", "pytest", "tests/system/links/test_merged_frames.py", "-k", "whole_frames")
