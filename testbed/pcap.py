"""Capture files, as tshark reads them."""

import subprocess
from collections.abc import Sequence
from pathlib import Path


def tshark_fields(file: Path, fields: Sequence[str], *options: str) -> list[list[str]]:
    """A row for each packet."""
    command = ["tshark", "-r", str(file), *options, "-T", "fields", *(f"-e{field}" for field in fields)]
    return [line.split("\t") for line in subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()]
