// The options of `glocal set` and `glocal subscriber`.

#include "tools/glocal/options.hpp"
#include "tools/glocal/sets/nat_commands.hpp"
#include "tools/glocal/sets/record_commands.hpp"
#include "tools/glocal/sets/set_commands.hpp"

#include <array>

namespace glocal::cli {

namespace {

class set_command_maker {
public:
  explicit set_command_maker(set_options& options) : options_{options} { options_.how.timeout_s = 1800; }

  [[nodiscard]] set_options& options() const { return options_; }

  /// With --cluster, --node and --timeout.
  command add(command parent, const std::string& name, const std::string& what, const std::string& examples,
              std::function<int(const set_options&)> run) const {
    auto made = parent.add_command(name, what, examples);
    add_whom_to_ask(made, options_.how, "30min");
    made.runs([&options = options_, run = std::move(run)] { return run(options); });
    return made;
  }

  command add_named(command parent, const std::string& name, const std::string& what, const std::string& examples,
                    std::function<int(const set_options&)> run) const {
    auto made = add(parent, name, what, examples, std::move(run));
    made.add_option("NAME", &options_.name, "the set").required();
    return made;
  }

  /// load, add or remove, with the options for files.
  command add_sending(command parent, const std::string& verb, const std::string& what,
                      const std::string& examples) const {
    auto made = add_named(parent, verb, what, examples, [verb](const set_options& options) {
      if (options.file.empty() && options.members.empty())
        throw_required("MEMBER... or --file");
      return set_send(options, verb);
    });
    auto column = made.add_option("--column", &options_.columns.members,
                                  "the file is CSV, and this column has the members; repeatable")
                      .option_text("NAME|NUMBER")
                      .one_value_each();
    made.add_flag(
        "--names", [&columns = options_.columns] { columns.has = members::file_content::names; },
        "the arguments, lines or cells are subscribers' names, which stand for all their addresses");
    made.add_option("--label-column", &options_.columns.label, "the column of the labels")
        .option_text("NAME|NUMBER")
        .needs(column)
        .excludes("--names");
    for (const auto& [way, into] : {std::pair{"down", &options_.columns.down}, {"up", &options_.columns.up}})
      made.add_option(std::string{"--"} + way + "-column", into, std::string{"the column of the plans' rates "} + way)
          .option_text("NAME|NUMBER")
          .needs(column);
    made.add_flag("--no-wait", options_.skips_edges,
                  "return when the store has the change, without waiting for the edges");
    add_format(made, options_.how.format);
    return made;
  }

private:
  set_options& options_;
};

/// --down and --up.
std::array<option, 2> add_rates(command to, set_options& options) {
  return {to.add_option("--down", &options.down, "the most that a subscriber gets, such as 50M or unlimited")
              .option_text("RATE"),
          to.add_option("--up", &options.up, "the most that it sends").option_text("RATE")};
}

void add_usage_command(const set_command_maker& maker, command subscriber) {
  auto& wanted = subscriber.variable<usage_options>();
  auto made =
      maker.add(subscriber, "usage", "Show the bytes that subscribers have got and sent",
                "  glocal subscriber usage --top 10\n  glocal subscriber usage --period 2027-01 --csv > january.csv\n"
                "  glocal subscriber usage alice\n  glocal subscriber usage alice --hours",
                [&](const set_options& given) { return subscriber_usage(given, wanted); });
  const auto label = made.add_option("LABEL", &wanted.label, "only this subscriber, day by day");
  made.add_option("--period", &wanted.period, "a month or a day in the cluster's time zone; by default this month")
      .option_text("YYYY-MM[-DD]");
  made.add_flag("--hours", wanted.is_by_hour, "its last 48 hours, hour by hour").needs(label).excludes("--period");
  made.add_option("--sort", &wanted.order, "by default the most bytes in both directions come first")
      .one_of({"total", "down", "up", "label"})
      .option_text("total|down|up|label");
  made.add_option("--top", &wanted.top, "only the first ones").positive().option_text("COUNT");
  add_format(made, maker.options().how.format);
  made.add_flag("--csv", wanted.is_csv, "print CSV for a spreadsheet").excludes("--output");
}

void add_forward_commands(const set_command_maker& maker, command nat) {
  auto forward =
      nat.add_command("forward", "Forward ports of subscribers' blocks",
                      "  glocal nat forward add tcp 198.51.100.0:30022 10.1.0.7:22\n  glocal nat forward ls");
  auto& wanted = nat.variable<forward_options>();
  const auto change = [&](const set_options& given) { return nat_change_forward(given, wanted); };
  auto add = maker.add(forward, "add", "Lead a public port to a subscriber's port; its firewall still decides",
                       "  glocal nat forward add tcp 198.51.100.0:30022 10.1.0.7:22\n\n"
                       "The public port has to be in the block that 'glocal subscriber show' gives.",
                       change);
  auto remove = maker.add(forward, "rm", "Remove a forward; running connections go on",
                          "  glocal nat forward rm tcp 198.51.100.0:30022", change);
  for (auto each : {add, remove}) {
    each.add_option("PROTOCOL", &wanted.protocol, "tcp or udp").required().one_of({"tcp", "udp"});
    each.add_option("PUBLIC", &wanted.outer, "the public address and port").required();
    each.add_option("--tenant", &wanted.tenant, "whose addresses they are").show_default();
    add_format(each, maker.options().how.format);
  }
  add.add_option("TO", &wanted.to, "the subscriber's address and port")
      .required()
      .check([](const std::string& text) -> std::string { return text.empty() ? "write ADDRESS:PORT" : ""; });
  add.add_option("--holder", &wanted.holder,
                 "in force only while this name holds the address; by default its present holder")
      .option_text("NAME");
  add_format(maker.add(forward, "ls", "List the forwards, with their holders and why one is not in force",
                       "  glocal nat forward ls", nat_list_forwards),
             maker.options().how.format);
}

void add_who_command(const set_command_maker& maker, command nat) {
  auto& wanted = nat.variable<who_options>();
  auto who = maker.add(nat, "who", "Name the subscribers that had a public port or address",
                       "  glocal nat who 198.51.100.0:30001 --at 2027-01-08T14:30:00Z\n"
                       "  glocal nat who 198.51.100.0 --from '2027-01-08 14:00' --to '2027-01-08 15:00'\n"
                       "  glocal nat who --file reports.csv --zone UTC --csv > answers.csv\n\n"
                       "Where the history can't tell, it lists every candidate.",
                       [&](const set_options& given) {
                         if (wanted.outer.empty() && wanted.file.empty())
                           throw_required("PUBLIC or --file");
                         return nat_who(given, wanted);
                       });
  auto outer = who.add_option("PUBLIC", &wanted.outer, "a public address, with its port if that is known");
  auto at = who.add_option("--at", &wanted.at, "by default now; local time unless it has a zone").option_text("TIME");
  auto from = who.add_option("--from", &wanted.from, "all from this time on").option_text("TIME").excludes(at);
  who.add_option("--to", &wanted.to, "up to this time; by default now").option_text("TIME").needs(from);
  who.add_option("--file,-f", &wanted.file, "CSV with the columns address, port and time; - is standard input")
      .option_text("FILE")
      .excludes(outer)
      .excludes(at)
      .excludes(from);
  who.add_option("--zone", &wanted.zone, "of times that name none: UTC, +01:00 or Europe/Berlin").option_text("ZONE");
  add_format(who, maker.options().how.format);
  who.add_flag("--csv", wanted.is_csv, "print CSV for a spreadsheet").excludes("--output");
}

void add_nat_commands(const set_command_maker& maker, command app) {
  auto nat = app.add_command("nat", "Show carrier-grade NATs, find who had a public port, and forward ports",
                             "  glocal nat ls\n  glocal nat who 198.51.100.0:30001 --at 2027-01-08T14:30:00Z");
  nat.see("See [NAT](nat.md)");
  auto& options = maker.options();
  add_format(maker.add(nat, "ls", "List the pools, their instances, and subscribers near their limit",
                       "  glocal nat ls", nat_list),
             options.how.format);
  add_who_command(maker, nat);
  maker
      .add(nat, "export", "Print each subscriber's address with its block of ports, as CSV",
           "  glocal nat export > blocks.csv", nat_export)
      .add_option("CLASS", &options.name, "by default all NATs");
  add_forward_commands(maker, nat);
}

} // namespace

void add_set_commands(command app) {
  const set_command_maker maker{app.variable<set_options>()};
  auto& options = maker.options();
  auto& wanted = app.variable<std::string>();
  auto set = app.add_command(
      "set", "Keep sets of subscribers, addresses or matches, which services name",
      "  glocal set load kids kids.txt\n  glocal set add kids 10.1.0.7 --label alice\n  glocal set find 10.1.0.7");
  set.see("See [sets](subscribers.md#commands)");

  auto sub = maker.add_sending(
      set, "load", "Replace a set's members by those of a file, as one step; those from RADIUS stay",
      "  glocal set load kids kids.txt\n  glocal set load kids billing.csv --column ipv4 --column ipv6 --label-column "
      "customer\n"
      "  zcat acl1.gz | glocal set load acl -\n\n"
      "A list has on each line an address, a prefix, a range, a network with its netmask or a match such as\n"
      "src=10.1.0.0/16,proto=tcp, and then a label, if any; or name=NAME, a subscriber.\n"
      "LibreQoS's ShapedDevices.csv needs no --column.\n"
      "Exit code 7: the store has the set, and an edge not yet.");
  sub.add_option("FILE", &options.file, "a list, CSV or a ClassBench filter set; - is standard input").required();
  sub.add_flag("--allow-empty", options.allows_empty, "a file without members empties the set");
  sub.add_flag("--dry-run", options.is_dry_run, "say what would be added, changed and removed, and change nothing");

  auto add = maker.add_sending(
      set, "add", "Add members to a set, or change their labels and plans, as one step",
      "  glocal set add kids 10.1.0.7 2001:db8:7::/56 --label alice\n  glocal set add kids --file new.txt\n"
      "  glocal set add suspended name=dave");
  auto remove = maker.add_sending(
      set, "remove", "Remove members from a set, as one step",
      "  glocal set remove kids 10.1.0.7\n  glocal set remove kids --file cancelled.csv --column address");
  for (auto each : {add, remove}) {
    auto named = each.add_option("MEMBER", &options.members, "addresses, prefixes, ranges, matches or name=NAME");
    each.add_option("--file,-f", &options.file, "read them from a file, as 'set load' does")
        .option_text("FILE")
        .excludes(named);
  }
  add.add_option("--label", &options.label, "for each MEMBER, such as a subscriber's id")
      .option_text("TEXT")
      .excludes("--file")
      .excludes("--names");
  for (auto rate : add_rates(add, options))
    rate.excludes("--file");
  sub = maker.add_named(
      set, "plan", "Give each subscriber in a set a rate down and up",
      "  glocal set plan gold --down 100M --up 20M\n  glocal set plan gold --down unlimited --up unlimited", set_plan);
  for (auto rate : add_rates(sub, options))
    rate.required();

  add_format(maker.add(set, "ls", "List the sets, with their sizes and services",
                       "  glocal set ls\n  glocal set ls -o json", set_list),
             options.how.format);
  add_format(
      maker.add_named(set, "show", "Show a set, and what each edge has of it", "  glocal set show kids", set_show),
      options.how.format);
  sub = maker.add(set, "find", "Show the sets that an address or a subscriber is in",
                  "  glocal set find 10.1.0.7\n  glocal set find alice",
                  [&](const set_options& given) { return set_find(given, wanted); });
  sub.add_option("ADDRESS|NAME", &wanted, "an address, a prefix, or a subscriber's name or label").required();
  add_format(sub, options.how.format);
  maker.add_named(set, "export", "Print all members of a set, as 'set load' reads them",
                  "  glocal set export kids > kids.txt", set_export);
  maker.add_named(set, "delete", "Delete a set that no service names", "  glocal set delete kids", set_delete);

  auto subscriber =
      app.add_command("subscriber", "Keep subscribers' records, show one or the usage of all, or end its flows",
                      "  glocal subscriber load billing.csv\n  glocal subscriber show 10.1.0.7");
  subscriber.see("See [subscribers](subscribers.md#commands)");
  add_record_commands(subscriber, options);
  auto& time = app.variable<std::optional<std::string>>();
  sub = maker.add(subscriber, "show",
                  "Show what is wrong with a subscriber, and its record, addresses, sets, usage and flows",
                  "  glocal subscriber show 10.1.0.7\n  glocal subscriber show alice\n"
                  "  glocal subscriber show 198.51.100.0:30001\n"
                  "  glocal subscriber show 10.1.0.7 --at 2027-01-08T14:30:00Z",
                  [&](const set_options& given) {
                    return time ? subscriber_history(given, wanted, *time) : subscriber_show(given, wanted);
                  });
  sub.add_option("ADDRESS|LABEL", &wanted, "an address, a prefix, a name, or a NAT's public address with a port")
      .required();
  sub.add_option("--at", &time, "who held the address then, or what the label held; local time unless it has a zone")
      .option_text("TIME");
  add_format(sub, options.how.format);
  add_usage_command(maker, subscriber);
  auto& tenant = app.variable<std::uint32_t>();
  sub = maker.add(subscriber, "disconnect", "End all flows of a subscriber; TCP connections are reset",
                  "  glocal subscriber disconnect alice\n  glocal subscriber disconnect 10.1.0.7\n\n"
                  "It may begin new ones. To stop those too, add it to a set whose service has 'action: reject'.",
                  [&](const set_options& given) { return subscriber_disconnect(given, wanted, tenant); });
  sub.add_option("ADDRESS|LABEL", &wanted, "an address, a prefix or a label").required();
  sub.add_option("--tenant", &tenant, "whose addresses they are").show_default();
  add_format(sub, options.how.format);
  add_nat_commands(maker, app);
}

} // namespace glocal::cli
