"""All store nodes stop, and one comes back with an old copy of its directories: no acknowledged write is lost."""

from testbed import ClusterFile, eventually
from testbed.machines import Machines

STORES = ("s1", "s2", "s3")
KEYS = [f"key{number}" for number in range(24)]


def test_the_others_do_not_follow_it():
    file = ClusterFile.empty("old", management="127.0.0.0/8", security={"tls": "off"}, store={"slots": 6, "register": "embedded"})
    for number, name in enumerate(STORES, start=1):
        file.add_store(name, ["store"], control=f"127.0.0.{number}:7400")
    file.add_edge("absent", roles=["edge", "mano"], control="127.0.0.9:7400")  # a file must have these roles
    with Machines() as lab:
        lab.add("here")
        lab.use(file)

        def start(*names):
            for name in names:
                lab.start_node(name, "here")
            for name in names:
                lab.await_ready(name)

        def glocal(*words, **options):
            return lab["here"].run("env", f"GLOCAL_RUN_DIR={lab.run_directory}", lab.tools / "glocal", *words,
                                   "--cluster", lab.directory / "cluster.yaml", **options)

        def write_all(value):
            eventually(lambda: glocal("store", "status", check=False).returncode == 0, "the store is healthy", 60)
            for key in KEYS:
                glocal("put", "user", key, value)

        start(*STORES)
        write_all("old")
        lab.kill_daemons("s3")
        lab["here"].sh(f"cd {lab.run_directory}; mkdir old; cp -a s3.store* old")
        start("s3")
        write_all("new")
        lab.kill_daemons(*STORES)
        lab["here"].sh(f"cd {lab.run_directory}; rm -r s3.store*; mv old/* .")
        start(*STORES)
        eventually(lambda: glocal("store", "status", check=False).returncode == 0, "the store is healthy", 60)
        assert {glocal("get", "user", key).stdout.strip() for key in KEYS} == {"new"}
