"""The classifier from 100 to 100,000,000 rules: one table, and the plot that answers the paper's Figure 5.

Each row is one run of bench_classify, which measures the machine's random line rate, DPDK's rte_acl and DBTable beside
it. Rows are kept in classify.json as they come: a run that was stopped goes on where it was.

  scripts/bench classify --max-rules 1000000 --filters DIR
  scripts/bench classify --traces --anew
"""

import argparse
import glob
import json
import pathlib
import subprocess
import sys

from benchmarks.log_plot import write_log_plot


def arguments():
    parser = argparse.ArgumentParser(prog="scripts/bench classify", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--max-rules", type=int, default=100_000_000,
                        help="the last size (100 M takes 10 GB and some minutes; default: %(default)s)")
    parser.add_argument("--filters", metavar="DIR",
                        help="also every file of filter sets there (ClassBench's format), and a hundred thousand and a million "
                             "rules of the kind of each that is named *_10000")
    parser.add_argument("--output", metavar="DIR", default="build/bench", help="default: %(default)s")
    parser.add_argument("--traces", action="store_true", help="also 100,000 rules with every other trace and shape")
    parser.add_argument("--anew", action="store_true", help="measure all rows again, also those there are")
    parser.add_argument("--peer-seconds", type=int, default=30, help="what another classifier may take to build a set")
    return parser.parse_args()


def measure(*options):
    done = subprocess.run(["build/release/benchmarks/bench_classify/bench_classify", "--json", *options], stdout=subprocess.PIPE,
                          text=True, check=False)
    try:
        return json.loads(done.stdout)
    except json.JSONDecodeError:
        sys.exit(f"bench_classify {' '.join(options)}: no result (exit {done.returncode})")


def rows_before(path):
    try:
        return {(row["name"], tuple(row["options"])): row for row in json.loads(path.read_text())}
    except (OSError, ValueError, KeyError):
        return {}


def keep(rows, path):
    new = path.with_suffix(".new")
    new.write_text(json.dumps(rows, indent=2) + "\n")
    new.replace(path)


def show(name, row):
    if "refused" in row:
        print(f"{name:24} refused: {row['refused']}")
        return
    peers = "".join(f"{row[name] / 1e6:8.2f}" if name in row else "       -"
                    for name in ("rte_acl_lookups_per_s", "dbtable_lookups_per_s"))
    print(f"{name:24}{row['rules']:>12,}{row['lookups_per_s'] / 1e6:9.2f}{row['lines_per_lookup']:7.2f}"
          f"{row['lines_per_lookup_worst']:6}{row['bytes_per_rule']:8.0f}{row['build_s']:9.2f}"
          f"{row['random_lines_per_s'] / 1e6:8.0f}{row['efficiency']:7.2f}{peers}", flush=True)


def main():
    wanted = arguments()
    subprocess.run(["scripts/build", "release", "bench_classify"], check=True, stdout=subprocess.DEVNULL)
    output = pathlib.Path(wanted.output)
    output.mkdir(parents=True, exist_ok=True)
    peer = ["--peer-seconds", str(wanted.peer_seconds)]
    runs = []
    rules = 100
    while rules <= wanted.max_rules:
        # Above a million compact, as memory matters more than lines there; rte_acl builds none of these.
        runs.append((f"isp {rules:,}", ["--rules", str(rules), *(peer if rules <= 1_000_000 else ["--no-peer"]),
                                        *(["--max-rule-bytes", "64"] if rules > 1_000_000 else [])]))
        if rules == 1_000_000:
            runs.append((f"isp {rules:,} compact", ["--rules", str(rules), "--no-peer", "--max-rule-bytes", "64"]))
        rules *= 10
    for path in sorted(glob.glob(f"{wanted.filters}/*_*")) if wanted.filters else []:
        name = pathlib.Path(path).name
        runs.append((name, ["--rules", str(1 << 24), "--shape", f"classbench:{path}", *peer]))
        if "_10000" in name:
            runs += [(f"{name.partition('_')[0]} {shape} {count:,}",
                      ["--rules", str(count), "--shape", f"{shape}:{path}", *peer])
                     for shape in ("grown", "even") for count in (100_000, 1_000_000) if count <= wanted.max_rules]
    if wanted.traces:
        runs += [(f"isp {trace}", ["--rules", "100000", "--trace", trace, "--no-peer"])
                 for trace in ("shuffled", "zipf", "miss:50", "random")]
        runs.append(("overlap 100,000", ["--rules", "100000", "--shape", "overlap", *peer]))
        runs += [(f"{shape} {rules} worst", ["--rules", rules, "--shape", shape, "--trace", "worst", "--no-peer"])
                 for shape, rules in (("isp", "1000000"), ("overlap", "100000"), ("nested", "300"), ("nested", "1000"))]
    print(f"{'':24}{'rules':>12}{'M/s':>9}{'lines':>7}{'worst':>6}{'B/rule':>8}{'build s':>9}{'lines/s':>8}"
          f"{'eff.':>7}{'rte_acl':>8}{'dbtable':>8}")
    before = {} if wanted.anew else rows_before(output / "classify.json")
    rows = []
    for name, options in runs:
        row = before.get((name, tuple(options))) or {"name": name, "options": options, **measure(*options)}
        rows.append(row)
        show(name, row)
        before[(name, tuple(options))] = row
        keep(list(before.values()), output / "classify.json")
    isp = [row for row in rows if row.get("shape") == "isp" and row.get("trace") == "uniform" and "lookups_per_s" in row
           and not row["name"].endswith("compact")]
    series = [("glocal", "#0a6", [(row["rules"], row["lookups_per_s"] / 1e6) for row in isp])]
    acl = [(row["rules"], row["rte_acl_lookups_per_s"] / 1e6) for row in isp if "rte_acl_lookups_per_s" in row]
    if acl:
        series.append(("DPDK rte_acl", "#c40", acl))
    write_log_plot(output / "classify.svg", "Lookups a second, uniform over all rules, one core", "rules", series)
    print(f"\n{output}/classify.json, {output}/classify.svg")


if __name__ == "__main__":
    main()
