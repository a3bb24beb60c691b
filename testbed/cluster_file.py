"""Cluster files and descriptors as data: read a shipped one or begin an empty one, and change its dictionaries and lists."""

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import yaml

from testbed.command_line import TOP
from testbed.waiting import Failure

Entry = dict[str, Any]
BOOLEAN = "tag:yaml.org,2002:bool"


class _Loader(yaml.SafeLoader):
    """Reads `off` as a word, as glocal does; YAML 1.1 makes a boolean of it."""

    yaml_implicit_resolvers = {first: [(tag, re.compile("^(true|false)$") if tag == BOOLEAN else form) for tag, form in resolvers]
                               for first, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()}


def _plain(value: object) -> Any:
    """A copy in which nothing is shared, as aliases are, and paths and addresses are text."""
    return json.loads(json.dumps(value, default=str))


def nft(rules: str) -> str:
    """The `setup` command that loads these nftables rules. The instance's variables are expanded in them."""
    return f"nft -f - <<RULES\n{rules.strip()}\nRULES\n"


def _named(entries: list[Entry], name: str) -> Entry:
    for entry in entries:
        if entry["name"] == name:
            return entry
    raise Failure(f"the file has no '{name}' among {[entry['name'] for entry in entries]}")


class ClusterFile(dict[str, Any]):
    """The keys of docs/configuration-keys.md. What the methods return are the file's own entries, to be changed in place."""

    @classmethod
    def read(cls, path: Path) -> "ClusterFile":
        return cls(_plain(yaml.load(path.read_text(), _Loader)))

    @classmethod
    def shipped(cls, name: str) -> "ClusterFile":
        """configs/NAME.yaml"""
        return cls.read(TOP / "configs" / f"{name}.yaml")

    @classmethod
    def example(cls, name: str) -> "ClusterFile":
        """examples/functions/NAME.yaml"""
        return cls.read(TOP / "examples" / "functions" / f"{name}.yaml")

    @classmethod
    def empty(cls, name: str, **keys: Any) -> "ClusterFile":
        """A lab with the router `core`, for add_edge() and add_store()."""
        return cls({"cluster": name, "management": "10.255.0.0/16", "underlay": {"routers": ["core"]}, "nodes": [], **keys})

    def copy(self) -> "ClusterFile":
        return ClusterFile(_plain(self))

    def text(self) -> str:
        return str(yaml.safe_dump(_plain(self), sort_keys=False, default_flow_style=None, width=200))

    def section(self, key: str) -> Entry:
        """A top-level map such as `flow`, which is made if it is missing."""
        found: Entry = self.setdefault(key, {})
        return found

    def node(self, name: str) -> Entry:
        return _named(self["nodes"], name)

    def attachment(self, node: str, name: str | None = None) -> Entry:
        """The node's first one, unless it is named."""
        attachments: list[Entry] = self.node(node)["attachments"]
        return _named(attachments, name) if name else attachments[0]

    def link(self, name: str) -> Entry:
        return _named(self["links"], name)

    def vnf_class(self, name: str) -> Entry:
        return _named(self["vnf_classes"], name)

    def instance(self, name: str) -> Entry:
        return _named(self["instances"], name)

    def service(self, name: str) -> Entry:
        return _named(self["services"], name)

    def names(self, role: str) -> list[str]:
        """Of the nodes that have this role."""
        return [node["name"] for node in self["nodes"] if role in node["roles"]]

    def add(self, key: str, **entry: object) -> Entry:
        """Appends to a top-level list: add("instances", name="fw-1", ...)."""
        self.setdefault(key, []).append(entry)
        return entry

    def remove(self, key: str, *names: str) -> None:
        for name in names:
            self[key].remove(_named(self[key], name))

    def include(self, descriptors: "ClusterFile") -> None:
        """Adds the classes and services of another file."""
        for key, entries in descriptors.copy().items():
            self.setdefault(key, []).extend(entries)

    def add_instance(self, name: str, vnf_class: str, node: str, **keys: Any) -> Entry:
        return self.add("instances", **{"name": name, "class": vnf_class, "node": node, **keys})

    def add_store(self, name: str, roles: Sequence[str] = ("store", "mano"), **keys: Any) -> Entry:
        """A node with a free management address. `keys` override what is made up."""
        taken = {node["control"] for node in self["nodes"]}
        control = next(free for n in range(65_000) if (free := f"10.255.{n // 200}.{31 + n % 200}:7400") not in taken)
        return self.add("nodes", **{"name": name, "roles": list(roles), "control": control, **keys})

    def add_edge(self, name: str, *attachments: Entry, router: str = "core", roles: Sequence[str] = ("edge",), **keys: Any) -> Entry:
        """Likewise, and with a free /30 to a router of the underlay."""
        taken = {node["underlay"]["rloc"] for node in self["nodes"] if "underlay" in node}
        subnet = next(free for n in range(3_000) if f"{(free := f'172.{17 + n // 250}.{n % 250}')}.2/30" not in taken)
        made: Entry = {"underlay": {"router": router, "rloc": f"{subnet}.2/30", "gateway": f"{subnet}.1"}}
        if attachments:
            made["attachments"] = list(attachments)
        return self.add_store(name, roles, **made | keys)
