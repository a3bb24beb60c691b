"""What system tests, demos and benchmarks share: cluster files as data, labs that run them, and hosts that send real traffic.

docs/testing.md shows how they fit together."""

from testbed.cluster_file import ClusterFile, nft
from testbed.command_line import GLOCAL, GLOCALD, TOOLS, TOP, CommandLine
from testbed.host import Host, Program
from testbed.lab import Lab
from testbed.waiting import Failure, eventually

__all__ = ["GLOCAL", "GLOCALD", "TOOLS", "TOP", "ClusterFile", "CommandLine", "Failure", "Host", "Lab", "Program", "eventually", "nft"]
