"""The program `glocal`, as a user calls it. $GLOCAL_BUILD names another build than build/release."""

import json
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from testbed.waiting import Failure

TOP = Path(__file__).resolve().parents[1]
TOOLS = Path(os.environ.get("GLOCAL_BUILD", TOP / "build" / "release")).resolve() / "tools"
GLOCAL, GLOCALD = TOOLS / "glocal", TOOLS / "glocald"

Done = subprocess.CompletedProcess[str]


class CommandLine:
    """Call it with the words of a command. Further options are those of subprocess.run."""

    def __init__(self, program: Sequence[object] = (GLOCAL,), **variables: object) -> None:
        self.program = [str(word) for word in program]
        self.environment = os.environ | {name: str(value) for name, value in variables.items()}

    def words(self, *arguments: object) -> list[str]:
        return [*self.program, *map(str, arguments)]

    def __call__(self, *arguments: object, check: bool = True, timeout: float = 120, **options: Any) -> Done:
        """Raises Failure for an exit code other than 0, unless `check` is false."""
        options = {"text": True, "env": self.environment, **({} if "input" in options else {"stdin": subprocess.DEVNULL}), **options}
        done: Done = subprocess.run(self.words(*arguments), timeout=timeout, capture_output=True, **options)
        if check and done.returncode != 0:
            raise Failure(f"glocal {' '.join(map(str, arguments))}: exit {done.returncode}\n{done.stderr or done.stdout}")
        return done

    def exits(self, code: int, *arguments: object, **options: Any) -> Done:
        """Raises Failure for any other exit code."""
        done = self(*arguments, check=False, **options)
        if done.returncode != code:
            raise Failure(f"glocal {' '.join(map(str, arguments))}: exit {done.returncode}, not {code}\n{done.stdout}{done.stderr}")
        return done

    def succeeds(self, *arguments: object, **options: Any) -> bool:
        return self(*arguments, check=False, **options).returncode == 0

    def json(self, *arguments: object, **options: Any) -> Any:
        return json.loads(self(*arguments, "-o", "json", **options).stdout)

    def rows(self, *arguments: object, **options: Any) -> list[Any]:
        """Of a command that prints a JSON value on each line, such as `scan`."""
        return [json.loads(line) for line in self(*arguments, "-o", "json", **options).stdout.splitlines()]
