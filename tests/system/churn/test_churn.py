"""A cluster drawn by lot, and mishaps and chores, up to three in a row. No packet may ever get past a class of its chain, in either direction; and
after each round old flows go on, new ones begin, and all have their rows in the store and the paths that they had. A TCP connection may break only
when a function that knows it, or that function's edge, was out, or its own edge has forgotten it. Flows that have ended on the way leave no rows behind.

    CHURN_SEEDS=1..20 CHURN_ROUNDS=9 /usr/bin/python3 -m pytest tests/system/churn

A seed says the cluster and what befalls it, not their timing."""

import collections
import json
import os

import pytest

from testbed import Failure, eventually
from tests.system.churn.cluster import HOMES, IDLE_S, PROTOCOLS, SERVER, Churn, all_rows, chain_text

SEEDS = [int(end) for end in os.environ.get("CHURN_SEEDS", "9").split("..")]
ROUNDS = int(os.environ.get("CHURN_ROUNDS", 4))


class Segments:
    """What TCP's packets have crossed, as the hosts' kernels note it: a socket does not say, and gets none that has another address."""

    def __init__(self, lab):
        self.lab = lab
        self.known = {}  # the marks that each connection may have
        marking = "; ".join(f"{ip} dscp {mark} meta mark set {mark}" for ip in ("ip", "ip6") for mark in range(16))
        for host, (servers, clients) in ("server", ("dport", "sport")), ("client", ("sport", "dport")):
            keys = {ip: f"{ip} saddr . tcp {clients} . meta mark" for ip in ("ip", "ip6")}
            sets = " ".join(f"set of_{ip} {{ typeof {key}; flags dynamic; }};" for ip, key in keys.items())
            noting = "; ".join(f"add @of_{ip} {{ {key} }}" for ip, key in keys.items())
            lab[host].run("nft", f"table inet seen {{ {sets} chain note {{ {marking}; {noting}; meta mark set 0; }}; "
                          f"chain input {{ type filter hook input priority 0; tcp {servers} 7 jump note; }}; }}")

    def astray(self, connections, marks):
        """Those of the connections that ever had other marks than there were, by the server's address, when they were new; or two sources."""
        seen = collections.defaultdict(list)
        for host in HOMES:
            for each in json.loads(self.lab[host].run("nft", "-j", "list", "table", "inet", "seen").stdout)["nftables"]:
                for source, port, mark in (element["concat"] for element in each.get("set", {}).get("elem", [])):
                    seen[SERVER[":" in source], port].append((host, source, mark))
        self.known = {flow: self.known.get(flow) or set(marks[SERVER["[" in flow]]) for flow in connections}
        packets = {flow: seen[SERVER["[" in flow], int(flow.split()[1].rpartition(":")[2])] for flow in connections}
        return [(flow, f"{its}, not {self.known[flow]}") for flow, its in packets.items()
                if {mark for _, _, mark in its} - self.known[flow] or len({(host, source) for host, source, _ in its}) != len(HOMES)]


def hears_all(lab, edge):
    shown = lab.glocal("actors", "show", f"edge/{edge}/links", "--node", edge, "-o", "json", check=False)
    return shown.returncode == 0 and "does not answer" not in json.loads(shown.stdout)["actors"][0]["state"].values()


def rows_of(lab, datagram_flows, connections):
    """Those of the flows that go on, when all have one."""
    rows = {flow: path for flow, path in (all_rows(lab) or {}).items() if flow.startswith("udp ") and flow.endswith(":7") or flow in connections}
    return rows if len(rows) == datagram_flows + len(connections) else None


def all_paths(lab):
    return {each["id"]: each["instances"] for each in lab.glocal.json("chain", "ls")["paths"]}


def are_counted(lab, rows):
    paths = all_paths(lab)
    crossing = collections.Counter(name for path in rows.values() for name in paths[path])
    return all(each.get("flows", -1) >= crossing[each["name"]] for each in lab.glocal.json("vnf", "instances")["instances"] if each["phase"] == "running")


def flows_owned(lab):
    """By all edges together."""
    return sum(int(line.rpartition(" ")[2]) for line in lab.glocal("metrics", check=False).stdout.splitlines() if line.startswith("glocal_path_flows{"))


@pytest.mark.parametrize("seed", range(SEEDS[0], SEEDS[-1] + 1))
def test_no_packet_gets_past_its_chain_and_flows_go_on(lab, seed):
    def fail(why):
        raise Failure(f"{what}: {why}\n{lab.glocal('status', check=False).stdout}{lab.glocal('chain', 'ls', check=False).stdout}")

    print(f"replay: CHURN_SEEDS={seed} CHURN_ROUNDS={ROUNDS} /usr/bin/python3 -m pytest -s tests/system/churn")
    churn = Churn(seed, lab)
    lab.up(churn.file)
    if churn.in_site:
        churn.start_site()
    for host in churn.places:
        if churn.dice.random() < 0.5:
            lab[host].run("ethtool", "-K", "eth0", "tx", "on", "sg", "on", "tso", "on")
    segments = Segments(lab)
    lab["server"].start_program("marked_datagrams", "answer", *SERVER).expect("listening")
    lab["server"].start_program("echoes", "serve", "", 7).expect("listening")
    # Behind a function that rewrites, an edge learns of a flow only from its initiator's packets.
    caller = lab["client"].start_program("caller", *["--probes"] * churn.has_rewriting, *SERVER)
    asker = lab["client"].start_program("marked_datagrams", "ask", *SERVER)
    what = f"{len(churn.edges)} edges, {f'{churn.in_site} in a site, ' * bool(churn.in_site)}chain {chain_text(churn.service)}, {churn.instances}"
    chains = churn.marks()  # since the last look: a flow that begins just after a change may have the one from before
    rows, paths = {}, {}
    for left in range(ROUNDS, -1, -1):
        print(what, flush=True)
        # Until then a path that is just beginning may yet be led past an edge that is back.
        eventually(lambda: all(hears_all(lab, edge) for edge in churn.edges), f"{what}: all edges answer", 30)
        marks = {protocol: {address: [mark for *of, mark in chains if of == [protocol, address]] for address in SERVER} for protocol in PROTOCOLS}
        asker.tell(json.dumps({"end": not left, "cold": churn.is_cold, "marks": marks["udp"]}))
        seen = json.loads(asker.line())
        if seen["silent"] or seen["wrong"]:
            fail(json.dumps(seen))
        forgetful = churn.all_forgetful()
        caller.tell(json.dumps([flow for flow, path in rows.items() if churn.is_cold or forgetful & set(paths[path])]))
        connections = json.loads(caller.line())
        if astray := segments.astray(connections, marks["tcp"]):
            fail(f"astray: {[f'{flow} on {rows.get(flow)} {paths.get(rows.get(flow))}: {how}' for flow, how in astray]}")
        if broken := [f"{flow} on {rows.get(flow)} {paths.get(rows.get(flow))}" for flow, goes_on in connections.items() if not goes_on]:
            fail(f"broken: {broken}")
        before, rows = rows, eventually(lambda: rows_of(lab, seen["flows"], connections), f"{what}: each flow has its row in the store", 30)
        if anew := [flow for flow, path in rows.items() if before.get(flow, path) != path and not churn.is_cold]:
            fail(f"decided anew: {[(flow, before[flow], rows[flow]) for flow in anew]}")
        eventually(lambda: are_counted(lab, rows), f"{what}: each instance says that it has its flows", 30)
        paths = all_paths(lab)
        what, chains = "", churn.marks()
        churn.forgetful.clear()
        churn.out.clear()
        churn.is_cold = False
        for _ in range(churn.dice.choice((1, 1, 2, 3)) if left else 0):
            step = churn.dice.choice((churn.kill, churn.kill_cut_off, churn.kill_actor, churn.kill_actor, churn.kill_actor, churn.pause, churn.cut,
                                      churn.cut, churn.break_instance, churn.move, churn.move, churn.replace, churn.change, churn.upgrade,
                                      churn.drain_store, churn.kill_with_instances, churn.roam, churn.roam, churn.roam, churn.wait,
                                      churn.kill_cold, churn.kill_cold, churn.wipe_store, churn.kill_stores, churn.change_second, churn.change_second,
                                      churn.change_class, churn.leave_behind, churn.leave_behind, churn.scale, churn.scale, churn.split))
            what += f"{'; ' if what else ''}{step.__doc__}: {step()}"
            chains |= churn.marks()
    what = "at the end"
    eventually(lambda: (rows := all_rows(lab)) and not any(flow.endswith(":9") for flow in rows), "flows that have ended leave no rows", IDLE_S + 20)
    eventually(lambda: rows_of(lab, seen["flows"], connections), "the others keep theirs", 30)
    try:
        eventually(lambda: flows_owned(lab) == len(all_rows(lab) or ()), "each flow that is left has one owner", 2 * IDLE_S)
    except Failure:
        fail(f"edges own {flows_owned(lab)} flows, and the store has {all_rows(lab)}")
