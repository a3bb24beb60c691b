#!/usr/bin/env python3
"""The layers of docs/design.md, "Layers", enforced on every #include line, and a few habits of the same kind.

    layer_check.py [ROOT]      checks the tree; prints file:line: rule: what, and how to mend it; exit 1 if anything is found
    layer_check.py --self-test checks that each rule finds what tests/layer_check/fixture was made to break

A line of the fixture that must be found says so at its end: `// expect: RULE`.
"""

import fnmatch
import re
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
FIXTURE = HERE / "fixture"

# What a folder may include from, besides itself. A line for each arrow of the picture; nothing points back.
USES = {
    "base": set(),
    "schema": set(),
    "dataplane": {"base", "schema"},
    "store": {"base", "schema"},
    "runtime": {"base", "schema", "dataplane", "store"},
    "actors": {"base", "schema", "dataplane", "store", "runtime"},
    "node": {"base", "schema", "dataplane", "store", "runtime", "actors"},
    "tools": {"base", "schema", "dataplane", "store", "runtime", "actors", "node"},
    "examples": {"base", "dataplane", "node"},
    "tests": {"base", "schema", "dataplane", "store", "runtime", "actors", "node", "tools"},
    "benchmarks": {"base", "schema", "dataplane", "store", "runtime", "actors", "node", "tools", "tests"},
}

# The parts of a folder, in order: each may include only those before it. Tests may include any.
PARTS = {
    "dataplane": "wire classify overlay capture lisp exact_match southbound offload offload/tc offload/openflow switch/tables "
                 "switch/pipeline switch/lcores functions dpdk",
    "store": "api core engine engine/rocksdb table log protocol replication client etcd history testing",
    "runtime": "actor transport tls tcp sim",
    "actors": "policy model members store/shared store/client store/disk store/membership store/server catalogue digests state lisp "
              "edge/shared edge/agent edge/service edge/vnf edge/sessions edge/steering edge/records edge/xtr edge/assembly mano sets subscribers "
              "radius",
    "node": "config answers health openflow drivers catalogue faults router roles sets http telemetry api daemon replay "
            "launcher backup",
    "tools": "shared injector glocald glocal glocal/store glocal/cluster glocal/trace glocal/catalogue glocal/flows glocal/sets "
             "glocal/faults glocal/events glocal/lisp glocal/actors glocal/console glocal/glocal.cpp",
}
TEST_FILE = re.compile(r"_(test|fuzz)\.[ch]pp$|(^|/)(tests|testing)/")

# (rule, include pattern, files that may, how to mend). Patterns of files are matched on the path from the root.
FOREIGN = [
    ("caf", r"<caf/", ["runtime/*", "actors/*", "node/*", "tools/*", "tests/*", "benchmarks/*"],
     "keep actors out of this layer: let the caller pass values or a callback"),
    ("dpdk", r"<rte_", ["dataplane/dpdk/*", "benchmarks/*"],
     "go through the interfaces of dataplane/switch, so that this builds and tests without DPDK"),
    ("rocksdb", r"<rocksdb/", ["store/engine/rocksdb/*"],
     "go through store/engine/engine.hpp"),
    ("openssl", r"<openssl/", ["runtime/tls/*", "base/sha256.cpp", "actors/radius/radius_packet.cpp", "dataplane/lisp/authentication.cpp"],
     "go through runtime/tls/ or dataplane/lisp/authentication.hpp, whose types are values and text"),
    ("lua", r"<(lua|lauxlib|lualib)\.h", ["actors/policy/lua_sandbox.cpp", "actors/policy/script.cpp"],
     "go through actors/policy/script.hpp, which runs scripts within their bounds"),
    ("pcap", r"<pcap", ["dataplane/capture/*"],
     "go through dataplane/capture/capture_file.hpp"),
    ("capnp", r'<capnp/|<kj/|"schema/[^"]*\.capnp\.h"',
     ["*codec*.cpp", "*/codec_parts.hpp", "*/row_codec.hpp"],
     "translate in a *codec*.cpp beside the values, so that generated types stay in adapters"),
]

PROCESS_CALLS = re.compile(
    r"(?<![\w.>])(?:::\s*)?(?P<call>v?fork|exec[vl]p?e?|execvpe|setns|unshare|posix_spawnp?|popen)\s*\("
    r"|(?P<system>std::system|::system)\s*\(")
PROCESS_FILES = ["node/drivers/*", "node/launcher*", "node/process*", "tools/*", "benchmarks/*", "*_netns_test.cpp",
                 "node/tied_process.cpp", "tests/support/child_process.cpp", "tests/support/own_namespaces.hpp"]

# A class's methods stand in one .cpp. class: why not this one's
SPREAD_CLASSES = {
    "replica": "one state machine with one step function; a file for each of its roles",
}
CLASS = re.compile(r"^(?:class|struct) (\w+)[^;]*$", re.MULTILINE)
METHOD = re.compile(r"^(?=\w)(?:[^(=/]*[ *&])?(\w+)::(?:~?\w+|operator\S+?)\(")

# In pieces, so that this file does not find itself.
UNFINISHED = re.compile(r"\b(?:TO" r"DO|FIX" r"ME|XX" r"X)\b")

SOURCE = {".cpp", ".hpp", ".c", ".h"}
OTHER_TEXT = {".py", ".sh", ".cmake", ".capnp", ".txt", ".yaml", ".md"}
INCLUDE = re.compile(r'^\s*#\s*include\s*(<[^>]+>|"[^"]+")')
STRINGS_AND_COMMENTS = re.compile(r'"(?:\\.|[^"\\])*"|//.*')


def matches(path, patterns):
    return any(fnmatch.fnmatch(path, pattern) for pattern in patterns)


def part_of(path: str) -> tuple[int, str] | None:
    """The place in PARTS and the name of the innermost part that holds the file."""
    folder, _, rest = path.partition("/")
    parts = enumerate(PARTS.get(folder, "").split())
    return max(((place, part) for place, part in parts if rest == part or rest.startswith(part + "/")), default=None)


def check_include(path, included):
    """Yields (rule, what, how) for one include of one file."""
    folder = path.split("/")[0]
    if included.startswith('"') and folder in USES:
        name = included.strip('"')
        target = name.split("/")[0]
        if "/" not in name:
            yield "include-path", f"{included} is relative", f'include it from the top of the tree: "{folder}/…/{name}"'
        elif name.startswith("tests/support/") and TEST_FILE.search(path):
            pass
        elif target in USES and target != folder and target not in USES[folder]:
            users = ", ".join(sorted(USES[folder])) or "nothing"
            yield "folder-order", f"{folder}/ includes {target}/", \
                f"{folder}/ may use {users}; move the code up, or pass what it needs in from above"
        elif target == folder and not TEST_FILE.search(path):
            own, other = part_of(path), part_of(name)
            if own and other and other[0] > own[0]:
                yield "part-order", f"{folder}/{own[1]}/ includes {folder}/{other[1]}/", \
                    f"the order in {folder}/ is: {PARTS[folder]}; move the shared type to an earlier part"
    for rule, pattern, files, how in FOREIGN:
        if re.match(pattern, included) and not matches(path, files):
            yield rule, f"{included} outside {', '.join(files)}", how


def check_file(root, file):
    """Yields (line, rule, what, how)."""
    path = file.relative_to(root).as_posix()
    lines = file.read_text(errors="replace").splitlines()
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            yield number, "unfinished", "a note of something to do", "do it, or open an issue and say there what is missing"
        if file.suffix not in SOURCE:
            continue
        if include := INCLUDE.match(line):
            for rule, what, how in check_include(path, include.group(1)):
                yield number, rule, what, how
        call = PROCESS_CALLS.search(STRINGS_AND_COMMENTS.sub("", line))
        if call and not matches(path, PROCESS_FILES):
            name = call.group("call") or call.group("system")
            yield number, "process-calls", f"{name}() outside {', '.join(PROCESS_FILES)}", \
                "use node/process.hpp, or move this to a driver"


def files_of(root):
    for folder in [*USES, "cmake", "scripts", "configs", "docs"]:
        for file in sorted((root / folder).rglob("*")):
            if file.suffix in SOURCE | OTHER_TEXT and file.is_file() and FIXTURE not in file.parents and "node_modules" not in file.parts:
                yield file


def spread_classes(root: Path) -> dict[str, list[tuple[str, int]]]:
    """The classes whose methods stand in several .cpp files of their folder, with each file's first method."""
    sources = [file for file in files_of(root) if file.suffix in SOURCE]
    declared = {(file.parent, name) for file in sources if file.suffix == ".hpp" for name in CLASS.findall(file.read_text())}
    places: dict[tuple[Path, str], dict[str, int]] = {}
    for file in (each for each in sources if each.suffix == ".cpp"):
        for number, line in enumerate(file.read_text().splitlines(), 1):
            if (method := METHOD.match(line)) and (file.parent, method[1]) in declared:
                places.setdefault((file.parent, method[1]), {}).setdefault(file.relative_to(root).as_posix(), number)
    return {name: list(files.items()) for (_, name), files in places.items() if len(files) > 1}


def findings(root):
    for file in files_of(root):
        for line, rule, what, how in check_file(root, file):
            yield file.relative_to(root).as_posix(), line, rule, what, how
    for name, ((first, _), *others) in spread_classes(root).items():
        for path, line in others if name not in SPREAD_CLASSES else ():
            yield path, line, "class-files", f"{name} has methods here and in {first}", \
                "keep them in one file, or give part of its state and work to a new type"


def undescribed_folders(root: Path) -> list[str]:
    """Folders of product sources that have no row in the table of docs/ARCHITECTURE.md."""
    table = (root / "docs/ARCHITECTURE.md").read_text()
    paths = (file.relative_to(root) for file in files_of(root) if file.suffix in SOURCE)
    folders = {path.parent.as_posix() for path in paths if path.parts[0] != "benchmarks" and not TEST_FILE.search(path.as_posix())}
    return sorted(folder for folder in folders if f"| `{folder}/` |" not in table)


def check(root):
    count = 0
    for path, line, rule, what, how in findings(root):
        print(f"{path}:{line}: {rule}: {what}\n    mend: {how}")
        count += 1
    stale = sorted(SPREAD_CLASSES.keys() - spread_classes(root).keys())
    for name in stale:
        print(f"{name}: is in SPREAD_CLASSES and stands in one file\n    mend: remove it from tests/layer_check/layer_check.py")
    for folder in undescribed_folders(root):
        print(f"{folder}/: has no row in docs/ARCHITECTURE.md\n    mend: say its one job there, under Folders")
        count += 1
    seen = sum(1 for _ in files_of(root))
    if seen < 10:
        print(f"{root}: only {seen} files found, this is not the source tree")
        return 1
    print(f"layer check: {seen} files, {count + len(stale)} findings")
    return 1 if count or stale else 0


def self_test():
    """Every expectation of the fixture is found, nothing else is."""
    with tempfile.TemporaryDirectory() as made:
        root = Path(made)
        expected = set()
        # The fixture is copied, because files below FIXTURE are left alone by design.
        for file in FIXTURE.rglob("*"):
            if file.is_file():
                copy = root / file.relative_to(FIXTURE)
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_text(file.read_text())
                for number, line in enumerate(file.read_text().splitlines(), 1):
                    if match := re.search(r"expect: ([\w, -]+)$", line):
                        for rule in match.group(1).split(", "):
                            expected.add((copy.relative_to(root).as_posix(), number, rule))
        (root / "base/unfinished.cpp").write_text("// TO" "DO: more\n")
        expected.add(("base/unfinished.cpp", 1, "unfinished"))
        found = {(path, line, rule) for path, line, rule, _, _ in findings(root)}
    rules = {rule for _, _, rule in expected}
    for path, line, rule in sorted(expected - found):
        print(f"{path}:{line}: {rule} was not found")
    for path, line, rule in sorted(found - expected):
        print(f"{path}:{line}: {rule} was found and should not be")
    print(f"layer check self-test: {len(expected)} expectations of {len(rules)} rules")
    return 0 if found == expected and len(rules) == 12 else 1


if __name__ == "__main__":
    if sys.argv[1:] == ["--self-test"]:
        sys.exit(self_test())
    sys.exit(check(Path(sys.argv[1] if len(sys.argv) > 1 else HERE.parent.parent).resolve()))
