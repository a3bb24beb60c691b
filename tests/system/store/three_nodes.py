"""A store of three nodes with few slots, and one edge."""

from testbed import ClusterFile

NODES = ("s1", "s2", "s3")
SLOTS = 32
TOKEN = "a-token-for-this-test-only"


def start(lab):
    file = ClusterFile.empty("storelab", store={"slots": SLOTS, "lease_ttl": "10s", "memory_mib": 512})
    file.add_edge("e1", {"name": "lan", "gateway": "10.1.0.1/24", "host": {"name": "pc", "addresses": ["10.1.0.7/24"]}})
    file.add_store("s1", api={"listen": "127.0.0.1:9100"})
    file.add_store("s2", ["store"], control="10.255.9.2:7400", api={"listen": "10.255.9.2:9100", "token_file": "token"})
    file.add_store("s3", ["store"])
    lab.write("token", TOKEN + "\n", 0o600)
    lab.up(file)
    lab.await_store()
    return [lab.api(node) for node in NODES]


def row(key, value, **more):
    return {"table": "user", "key": key, "value": value, **more}


def put_all(api, rows, **more):
    """In one batch. `rows` are values by key."""
    operations = [row(key, value, operation="put", **more) for key, value in rows.items()]
    results = api.json("store/batch", {"operations": operations, "timeout_ms": 10_000})["results"]
    assert [each["code"] for each in results] == ["ok"] * len(rows)


def grant_lease(api, ttl_ms=600_000):
    return api.json("store/lease/grant", {"ttl_ms": ttl_ms})["lease"]
