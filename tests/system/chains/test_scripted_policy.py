"""A policy in Lua on a running cluster: it is applied from a file, decides real connections, fails safely, and is rolled back."""

import re

from testbed import TOP, ClusterFile, eventually
from testbed.web import GOOD, WebServer, fetches

EXAMPLES = TOP / "examples" / "policies"
PREMIUM = (EXAMPLES / "premium.lua").read_text()


def await_in_trace(lab, pattern):
    eventually(lambda: re.search(pattern, lab.glocal("trace", "--simulate", f"tcp 10.1.0.7:4000 > {GOOD}:80", "--at", "sub-edge").stdout),
               f"a trace says '{pattern}'")


def failures_after(lab, connections):
    assert all(fetches(lab["subscriber"]) for _ in range(connections))
    metrics = lab.glocal("metrics", "--node", "sub-edge").stdout
    return int(re.search(r"^glocal_service_script_failures_total\S+ (\d+)", metrics, re.MULTILINE)[1])


def test_a_script_decides_fails_safely_is_rolled_back_and_runs_at_the_mano(lab):
    lab.up(ClusterFile.shipped("figure3"))
    WebServer(lab)
    service, script = lab.write("web.yaml", (EXAMPLES / "web.yaml").read_text()), lab.write("premium.lua", PREMIUM)
    lab.glocal("service", "apply", service)
    await_in_trace(lab, "premium.lua: a premium subscriber")
    assert failures_after(lab, 6) == 0
    assert {tuple(path["instances"]) for path in lab.glocal.json("chain", "ls")["paths"]} == {("fw-1", "opt-1")}

    script.write_text("function choose()\nend end\n")
    refused = lab.glocal("service", "apply", service, check=False)
    assert refused.returncode == 3 and "premium.lua:2:" in refused.stderr

    script.write_text(PREMIUM.replace("  local chain = {}\n", "  while true do end\n"))
    assert re.search(r"^\+ +while true do end$", lab.glocal("service", "apply", service).stdout, re.MULTILINE)
    await_in_trace(lab, "the script failed: premium.lua:21: takes more than")
    assert failures_after(lab, 3) == 3

    script.unlink()
    lab.glocal("service", "rollback", "web")
    await_in_trace(lab, "a premium subscriber")
    shown = lab.write("shown.yaml", lab.glocal("service", "show", "web").stdout)
    assert "nothing changes" in lab.glocal("service", "diff", shown).stdout

    lab.apply(services=[ClusterFile.read(shown).service("web") | {"decide": "central"}])
    await_in_trace(lab, r"by script at MANO store\d: premium.lua")
    assert all(fetches(lab["subscriber"]) for _ in range(3))
