"""The console, `glocal status` and the metrics as an operator on call and a help desk use them, on the reference provider.

With GLOCAL_SCREENSHOTS=DIR the pages are saved there."""

import itertools
import re
import signal

import pytest

from testbed import ClusterFile, eventually
from testbed.browser import browser
from testbed.provider.day import RESIDENTS, reference_file
from testbed.provider.network import GOOD, MALICIOUS, SUBSCRIBER, await_whole, birdc

pytestmark = pytest.mark.long
EXIT_CODES = {"Healthy": 0, "Degraded": 0, "Failing": 1, "Unknown": 5}
FORBIDDEN = "192.0.2.18"
PING = f"ping -c1 -W1 -I $own $(case $own in *:*) echo {GOOD.v6};; *) echo {GOOD.v4};; esac)"


@pytest.fixture(scope="module")
def provider(module_lab):
    file = reference_file()
    file.add_store("store4", ["store"], control="10.255.0.24:7400")
    file["services"].append({"name": "forbidden", "priority": 900, "match": [{"destination": FORBIDDEN}], "action": "drop"})
    file.section("subscribers").setdefault("sites", []).append("tower-3")
    module_lab.up(file)
    await_whole(module_lab)
    module_lab["upstream"].start_program("sites", *GOOD).expect("listening")
    module_lab.glocal("set", "add", "fast", SUBSCRIBER.v4, "--label", "alice")
    module_lab.glocal("set", "plan", "fast", "--down", "100M", "--up", "20M")
    module_lab.ui = module_lab.start("ui", "--allow-changes", stderr=None)
    module_lab.address = module_lab.ui.line()
    return module_lab


@pytest.fixture(scope="module")
def tab():
    with browser() as page:
        yield page


@pytest.fixture
def lab(provider, tab):
    tab.resize()
    tab.driver.get("about:blank")
    tab.enter(provider.address)
    assert_health(provider, tab, "Healthy")
    yield provider
    await_whole(provider)


def assert_health(lab, tab, word, mano="dc1"):
    """The console, the command and the metric say the same."""
    tab.see(".top .badge", word, 60)
    eventually(lambda: (now := lab.status())["exit"] == EXIT_CODES[word] and now["health"]["state"] == word.lower(), f"status: {word}", 60)
    metric = f'glocal_cluster_health{{node="{mano}",state="{word.lower()}"}} 1'
    eventually(lambda: metric in lab.glocal("metrics", "--node", mano).stdout, metric, 60)


def confirm(tab, label):
    tab.click(".changes > button", label)
    tab.click("dialog button", "Confirm")


def test_without_any_bgp_session_it_fails_and_without_one_borders_it_is_degraded(lab, tab):
    sessions = re.findall(r"^(\w+) +BGP", birdc(lab, "upstream", "show", "protocols"), re.M)
    birdc(lab, "upstream", "disable", sessions[0])
    assert_health(lab, tab, "Degraded")
    for session in sessions[1:]:
        birdc(lab, "upstream", "disable", session)
    assert_health(lab, tab, "Failing")
    tab.see("[aria-label='Needs attention']", "No border reaches the Internet")
    tab.shoot("failing")
    for session in sessions:
        birdc(lab, "upstream", "enable", session)


def test_an_instance_that_is_not_replaced_is_outdated(lab, tab):
    broken = lab.file.vnf_class("blocker") | {"setup": ["sleep 600"]}
    lab.glocal("vnf", "apply", "-", "--no-wait", input=ClusterFile({"vnf_classes": [broken]}).text())
    tab.open("/functions")
    tab.see("td .badge", "outdated")
    eventually(lambda: "is outdated" in lab.glocal("status", check=False).stdout, "the command says so")
    lab.glocal("vnf", "rollback", "blocker")


def test_a_stalled_actor_is_shown_with_the_age_of_its_state(lab, tab):
    tab.open("/actors?node=sub2&actor=edge/sub2/links&at=sub2")
    with lab.fault("actor", "edge/sub2/links", "--node", "sub2", "--stall", "--for", "60s"):
        tab.see("td .badge", "stalled for")
        tab.see("[aria-label=State] .badge", " s old")
        assert_health(lab, tab, "Unknown")
        tab.shoot("stalled")


def test_the_drain_of_a_store_node_is_a_move_that_shows_its_progress_and_its_end(lab, tab):
    def has_ended():
        states.add(lab.glocal.json("store", "status", check=False)["state"])
        shown.update(tab.texts("dialog .note, .toolbar .badge"))
        return tab.shows("dialog output", "Done.")

    states, shown = set(), set()
    tab.open("/topology?node=store4")
    with lab.fault("link", "store4", "--delay", "20ms"):
        confirm(tab, "Drain")
        tab.click("nav a", "Store")
        eventually(has_ended, "the drain ends", 120)
    assert "moving" in states & shown and "degraded" not in states | shown and any("to move" in each for each in shown), (states, shown)
    assert next(node for node in lab.glocal.json("store", "status")["nodes"] if node["node"] == "store4")["state"] == "drained"
    tab.open("/topology?node=store3")
    tab.see(".changes > button", "Kill")
    assert not tab.shows(".changes > button", "Drain")  # two nodes can't hold three copies
    lab.glocal("store", "drain", "store4", "--undo", "--wait")


def test_a_failed_disk_is_shown_as_failed(lab, tab):
    tab.open("/store")
    with lab.fault("disk", "store4", "--fail"):
        eventually(lambda: lab.glocal("store", "put", "user", "k", "v", check=False) and tab.shows("tr", "store4failed"),
                   "it has failed", 60)
        assert_health(lab, tab, "Degraded")
        assert "The disk of store4 has failed" in lab.glocal("status").stdout


def test_without_the_store_a_drained_edge_stays_drained_and_slots_are_unavailable(lab, tab):
    lab.glocal("edge", "drain", "border1")
    with lab.fault("kill", "dc2", "store3", "store4"):
        assert_health(lab, tab, "Failing")
        tab.see("[aria-label='Needs attention']", "The global state can't be read")
        tab.open("/topology")
        tab.see("[data-node=border1]", "drained")
        tab.open("/store")
        tab.see(".slots .unavailable")
        tab.see(".toolbar .badge", "unavailable")
        assert not tab.shows(".slots .behind")
        tab.shoot("unavailable")
    lab.await_store()
    with lab.fault("kill", "border1"):
        tab.open("/topology?node=border1")
        confirm(tab, "Undo drain")
        tab.see("dialog .problem", "Not done. The drain is undone, but border1 does not answer")
        assert not tab.shows(".changes > button", "Kill")


def test_a_node_that_runs_and_does_not_answer_is_unknown(lab):
    socket = lab.run_directory / "sub2.sock"
    socket.rename(hidden := socket.with_suffix(".hidden"))
    now = lab.status()
    hidden.rename(socket)
    assert (now["exit"], now["health"]["state"]) == (5, "unknown")


def test_the_help_desk_finds_a_subscriber_with_its_plan_flows_and_drops(lab, tab):
    with lab["subscriber"].start("ping", "-q", "-i", 0.2, GOOD.v4):
        assert not lab["subscriber"].succeeds("ping", "-c1", "-W1", FORBIDDEN)
        for wanted in SUBSCRIBER.v4, "ALICE", "198.51.100.0:30001":
            tab.open("/help")
            tab.type(".toolbar input", wanted + "\n")
            tab.see("[aria-label=Subscriber]", "alice")
            tab.see("[aria-label=Subscriber]", "100 Mbit/s down, 20 Mbit/s up")
            tab.see("[aria-label='Dropped lately'] tr", "sub1policy_drop")
            assert any(GOOD.v4 in row and re.search(r"\d s\d+ packets", row) for row in tab.texts("tbody tr"))
        tab.shoot("help-desk")
        assert re.search(rf"{FORBIDDEN}.* sub1 +policy_drop", lab.glocal("subscriber", "show", "alice").stdout)
        tab.click("tbody a", GOOD.v4)
        tab.see("[aria-label='Why it has this chain']", "ago it chose fw-")
        tab.shoot("why")
        tab.open("/flows?q=192.0.2.9")
        tab.see("tbody a", GOOD.v4)
        tab.open("/flows?q=10.1.0.")
        tab.see(".note", "No flow matches")
    tab.open("/help?q=nobody")
    tab.see(".problem", "'nobody' is no address")


def test_the_help_desk_shows_a_record_what_is_wrong_and_the_last_hours(lab, tab):
    fixed = "2001:db8:1:4200::/56"
    lab.glocal("subscriber", "set", "Robin", "--down", "50M", "--up", "10M", "--add-set", "suspended", "--site", "tower-3",
               "--add-address", fixed)
    tab.open("/help?q=rOBIN")
    tab.see("[aria-label=Record]", f"Plan50 Mbit/s down, 10 Mbit/s upSetssuspendedSitetower-3Fixed addresses{fixed}")
    tab.see("main > .card", "It is blocked: service suspension")
    assert tab.texts("main > .card h2")[0] == "What is wrong"
    tab.see("[aria-label='Last 48 hours']", "No edge has counted a byte")
    tab.shoot("help-desk-record")
    lab.glocal("subscriber", "rm", "Robin")

    lab["subscriber"].run("ping", "-c1", "-W3", GOOD.v4)
    eventually(lambda: lab.glocal("subscriber", "usage", "alice", "--hours", check=False).returncode == 0, "it is counted")
    tab.resize(360, 1400)
    tab.open("/help?q=alice")
    for way in "down", "up":
        tab.see(f".hourly.{way} li:nth-last-child(-n + 2) span")
        assert len(tab.texts(f".hourly.{way} li")) == 48
    assert tab.driver.execute_script("return document.documentElement.scrollWidth") <= 360
    tab.shoot("help-desk-narrow")


@pytest.mark.parametrize("source", SUBSCRIBER)
def test_a_trace_from_two_addresses_shows_the_firewall_that_drops_a_ping(lab, tab, source):
    tab.open("/help")
    for name, text in ("from", source), ("protocol", "icmp"), ("to", MALICIOUS.like(source) + "\n"):
        tab.type(f"[name={name}]", text)
    tab.see("[aria-label='What the edges would do']", "unless a function drops it")
    with lab["subscriber"].start("ping", "-q", "-i", 0.5, "-I", source, MALICIOUS.like(source)):
        tab.click("button", "Trace packets")
        tab.see("summary", ": function fw-", 40)
    assert tab.shows("details[open] .step.dropped") and not tab.shows("summary", "delivered")
    tab.shoot("dropped")


@pytest.mark.parametrize("fault", ["kill", "partition"])
def test_a_lost_node_is_one_incident_that_ends_with_its_return(lab, tab, fault):
    def entries():
        all_ = lab.glocal.json("events", "--incidents", check=False)["events"]
        return list(itertools.dropwhile(lambda entry: f"injected: {fault} dc2" not in entry["text"], all_))

    tab.open("/events")
    with lab.fault(fault, "dc2"):
        eventually(lambda: [entry for entry in entries() if {"node dc2", "edge dc2"} <= set(entry.get("away", []))], "it is away", 30)
        tab.see("tbody tr:first-child summary", "still away")
    eventually(lambda: not entries()[0]["away"], "all is back", 60)
    tab.see("tbody tr:first-child summary", f"{fault} dc2 (")
    tab.see("tbody tr:first-child summary", "over after")
    tab.click("tbody tr:first-child summary")
    assert all(tab.shows("details[open] li", text) for text in ("lost the connection to node dc2", "connected to node dc2 again"))
    tab.shoot("incident")


def test_a_slow_answer_keeps_the_view_and_the_dialog_and_is_not_healthy(lab, tab):
    tab.open("/topology?node=border2")
    tab.click(".changes > button", "Drain")
    tab.see("dialog pre", "glocal edge drain border2 --cluster isp")
    lab.ui.send_signal(signal.SIGSTOP)
    try:
        tab.see("main > .problem", "What is shown is")
        assert tab.shows("dialog pre") and tab.shows("[data-node=border2]") and tab.texts(".top .badge") == ["Unknown"]
    finally:
        lab.ui.send_signal(signal.SIGCONT)
    tab.see(".top .badge", "Healthy")
    assert tab.shows("dialog pre")


def test_an_old_token_locks_no_tab_out(lab, tab):
    first = tab.driver.current_window_handle
    tab.driver.switch_to.new_window("tab")
    tab.enter(lab.address.partition("#")[0] + "#token=old")
    tab.see(".hero", "Healthy")
    tab.driver.close()
    tab.driver.switch_to.window(first)
    tab.open("/store")
    tab.see(".slots .primary")


def test_a_tab_keeps_its_token_when_it_goes_on_before_the_first_answer(lab, tab):
    tab.driver.execute_script("localStorage.clear()")
    tab.driver.get("about:blank")
    tab.driver.execute_cdp_cmd("Network.enable", {})
    tab.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/api/*"]})
    try:
        tab.enter(lab.address)
        tab.see("body", "does not answer")
    finally:
        tab.driver.get("about:blank")
        tab.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
    tab.open("/store")
    tab.see(".slots .primary")


@pytest.mark.parametrize("width", [390, 800, 1366])
def test_each_width_has_the_navigation_and_no_labels_overlap(lab, tab, width):
    def boxes(selector):
        return tab.driver.execute_script("return [...document.querySelectorAll(arguments[0])].map(e => e.getBoundingClientRect().toJSON())",
                                         selector)

    tab.resize(width, 844)
    with lab["subscriber"].start("sh", "-c", f"while :; do for own in {' '.join(RESIDENTS)}; do {PING}; done; done > /dev/null"):
        tab.click("nav a", "Topology")
        eventually(lambda: len(boxes(".wires g")) >= 4, "links have labels")
        for one, other in itertools.combinations(boxes(".wires g, .columns .box"), 2):
            assert min(one["right"], other["right"]) <= max(one["left"], other["left"]) or \
                min(one["bottom"], other["bottom"]) <= max(one["top"], other["top"]), (one, other)
        tab.shoot(f"topology-{width}")
    for title in tab.texts("nav a"):
        tab.click("nav a", title)
        tab.see("nav a[aria-current]", title)
        assert all(box["width"] > 0 and box["left"] >= 0 and box["right"] <= width for box in boxes("nav a"))
        assert tab.driver.execute_script("return document.documentElement.scrollWidth") <= width, title
    tab.click("nav a", "Overview")
    tab.shoot(f"overview-{width}")
