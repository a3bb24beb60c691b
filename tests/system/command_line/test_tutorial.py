"""Runs the commands of docs/tutorial.md as they are printed, in an empty directory."""

import os
import re
import subprocess

from testbed import TOP, ClusterFile, Program

BLOCKS = re.findall(r"^```sh\n(.*?)^```$", (TOP / "docs" / "tutorial.md").read_text(), re.DOTALL | re.MULTILINE)
# What the text promises of a block, by a part of its commands.
PROMISED = {
    "glocal demo": ["This page has crossed", r"fw-\d\W+opt-\d", "Try:"],
    "glocal init": ["wrote cluster.yaml", "cluster lab is up"],
    "busybox httpd": ["Hello from the server"],
    "service apply": ["Hello from the server", r"firewall.*\n(.*\n)*.*firewall"],
    "echo blocked": ["blocked"],
    "trace --simulate": [r"web +access", "firewall"],
    "fault run": ["longest_outage", "swallow"],
    "glocal ui": ["http://127.0.0.1:"],
}


def output_of(lab, block):
    """The console runs until it has printed its address."""
    words = [*lab.become, "env", f"--chdir={lab.directory}/home", f"PATH={lab.tools}:{os.environ['PATH']}", "bash", "-ec", block]
    shell = Program(words, env=lab.glocal.environment, stdin=subprocess.DEVNULL)
    if block.strip() == "glocal ui":
        with shell:
            return next((line for line in shell.stdout if "http://" in line), "")
    said = shell.communicate(timeout=120)[0]
    assert shell.returncode == 0, f"{block}\n{said}"
    return said


def test_the_tutorial_has_its_steps():
    assert [part for part in PROMISED if not any(part in block for block in BLOCKS)] == []


def test_each_step_does_what_the_text_promises(each_users_lab):
    lab = each_users_lab
    (lab.directory / "home").mkdir()
    os.chown(lab.directory / "home", lab.uid, -1)
    lab.file = ClusterFile(cluster="lab")  # which is taken down after a failure
    try:
        for block in BLOCKS:
            said = output_of(lab, block)
            for promise in (text for part, texts in PROMISED.items() if part in block for text in texts):
                assert re.search(promise, said), block
    finally:
        lab.glocal("down", "figure3", check=False)
