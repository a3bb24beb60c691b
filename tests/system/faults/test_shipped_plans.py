"""The plans of configs/faults/."""

import json

import jsonschema
import pytest

from testbed import TOP, ClusterFile

pytestmark = pytest.mark.long

PLANS = {path.stem: path for path in sorted((TOP / "configs" / "faults").glob("*.yaml"))}


@pytest.fixture(scope="module")
def lab(module_lab):
    module_lab.up(ClusterFile.shipped("figure3"))
    return module_lab


def test_they_fit_the_schema_which_refuses_two_faults_in_a_step():
    schema = jsonschema.Draft7Validator(json.loads((TOP / "configs" / "fault-plan.schema.json").read_text()))
    assert not [(name, error.message) for name, path in PLANS.items() for error in schema.iter_errors(ClusterFile.read(path))]
    assert not schema.is_valid({"duration": "5s", "steps": [{"kill": "a", "pause": "b"}]})


@pytest.mark.parametrize("name", [name for name in PLANS if name != "store-node-loss"])  # which test_plans.py runs, with a web server
def test_it_passes_on_figure3(lab, name):
    lab.await_store()
    lab.await_edges("web")
    done = lab.glocal("fault", "run", PLANS[name], check=False, timeout=240)
    assert done.returncode == 0, done.stderr + done.stdout
