// The options of `glocal set` and `glocal subscriber`.

#include "tools/glocal/options.hpp"
#include "tools/glocal/sets/set_commands.hpp"

namespace glocal::cli {

namespace {

class set_command_maker {
public:
  explicit set_command_maker(int& result) : result_{result} { options_->how.timeout_s = 1800; }

  [[nodiscard]] set_options& options() const { return *options_; }

  /// With --cluster, --node and --timeout.
  CLI::App* add(CLI::App& parent, const std::string& name, const std::string& what, const std::string& examples,
                std::function<int(const set_options&)> run) const {
    auto* made = command(parent, name, what, examples);
    add_whom_to_ask(made, options_->how, "30min");
    made->callback([options = options_, run = std::move(run), &result = result_] { result = run(*options); });
    return made;
  }

  CLI::App* add_named(CLI::App& parent, const std::string& name, const std::string& what, const std::string& examples,
                      std::function<int(const set_options&)> run) const {
    auto* made = add(parent, name, what, examples, std::move(run));
    made->add_option("NAME", options_->name, "the set")->required();
    return made;
  }

  /// load, add or remove, with the options for files.
  CLI::App* add_sending(CLI::App& parent, const std::string& verb, const std::string& what,
                        const std::string& examples) const {
    auto* made = add_named(parent, verb, what, examples, [verb](const set_options& options) {
      if (options.file.empty() && options.members.empty())
        throw CLI::RequiredError("MEMBER... or --file");
      return set_send(options, verb);
    });
    auto* column = made->add_option("--column", options_->columns.members,
                                    "the file is CSV, and this column has the members; repeatable")
                       ->option_text("NAME|NUMBER")
                       ->allow_extra_args(false);
    made->add_option("--label-column", options_->columns.label, "the column of the labels")
        ->option_text("NAME|NUMBER")
        ->needs(column);
    made->add_flag("--no-wait", options_->skips_edges,
                   "return when the store has the change, without waiting for the edges");
    add_format(made, options_->how.format);
    return made;
  }

private:
  const std::shared_ptr<set_options> options_ = std::make_shared<set_options>();
  int& result_;
};

} // namespace

void add_set_commands(CLI::App& app, int& result) {
  const set_command_maker maker{result};
  auto& options = maker.options();
  const auto wanted = std::make_shared<std::string>();
  auto* set = command(
      app, "set", "Keep sets of subscribers, addresses or matches, which services name",
      "  glocal set load kids kids.txt\n  glocal set add kids 10.1.0.7 --label alice\n  glocal set find 10.1.0.7");
  set->require_subcommand(1);

  auto* sub = maker.add_sending(
      *set, "load", "Replace a set's members by those of a file, as one step; those from RADIUS stay",
      "  glocal set load kids kids.txt\n  glocal set load kids billing.csv --column ipv4 --column ipv6 --label-column "
      "customer\n"
      "  zcat acl1.gz | glocal set load acl -\n\n"
      "A list has on each line an address, a prefix, a range, a network with its netmask or a match such as\n"
      "src=10.1.0.0/16,proto=tcp, and then a label, if any. LibreQoS's ShapedDevices.csv needs no --column.\n"
      "Exit code 7: the store has the set, and an edge not yet.");
  sub->add_option("FILE", options.file, "a list, CSV or a ClassBench filter set; - is standard input")->required();
  sub->add_flag("--allow-empty", options.allows_empty, "a file without members empties the set");

  auto* add = maker.add_sending(
      *set, "add", "Add members to a set, or change their labels, as one step",
      "  glocal set add kids 10.1.0.7 2001:db8:7::/56 --label alice\n  glocal set add kids --file new.txt");
  auto* remove = maker.add_sending(
      *set, "remove", "Remove members from a set, as one step",
      "  glocal set remove kids 10.1.0.7\n  glocal set remove kids --file cancelled.csv --column address");
  for (auto* each : {add, remove}) {
    auto* named = each->add_option("MEMBER", options.members, "addresses, prefixes, ranges or matches");
    each->add_option("--file,-f", options.file, "read them from a file, as 'set load' does")
        ->option_text("FILE")
        ->excludes(named);
  }
  add->add_option("--label", options.label, "for each MEMBER, such as a subscriber's id")
      ->option_text("TEXT")
      ->excludes("--file");

  add_format(maker.add(*set, "ls", "List the sets, with their sizes and services",
                       "  glocal set ls\n  glocal set ls -o json", set_list),
             options.how.format);
  add_format(
      maker.add_named(*set, "show", "Show a set, and what each edge has of it", "  glocal set show kids", set_show),
      options.how.format);
  sub = maker.add(*set, "find", "Show the members of all sets that contain an address, or have a label",
                  "  glocal set find 10.1.0.7\n  glocal set find alice",
                  [wanted](const set_options& given) { return set_find(given, *wanted); });
  sub->add_option("ADDRESS|LABEL", *wanted, "an address, a prefix or a label")->required();
  add_format(sub, options.how.format);
  maker.add_named(*set, "export", "Print all members of a set, as 'set load' reads them",
                  "  glocal set export kids > kids.txt", set_export);
  maker.add_named(*set, "delete", "Delete a set that no service names", "  glocal set delete kids", set_delete);

  auto* subscriber = command(app, "subscriber", "Show what applies to one subscriber, or end its flows",
                             "  glocal subscriber show 10.1.0.7");
  subscriber->require_subcommand(1);
  const auto time = std::make_shared<std::optional<std::string>>();
  sub = maker.add(*subscriber, "show", "Show a subscriber's addresses, sets, services, instances and flows",
                  "  glocal subscriber show 10.1.0.7\n  glocal subscriber show alice\n"
                  "  glocal subscriber show 10.1.0.7 --at 2027-01-08T14:30:00Z",
                  [wanted, time](const set_options& given) {
                    return *time ? subscriber_history(given, *wanted, **time) : subscriber_show(given, *wanted);
                  });
  sub->add_option("ADDRESS|LABEL", *wanted, "an address, a prefix or a label")->required();
  sub->add_option("--at", *time, "who held the address then, or what the label held; local time unless it has a zone")
      ->option_text("TIME");
  add_format(sub, options.how.format);
  const auto tenant = std::make_shared<std::uint32_t>(0);
  sub =
      maker.add(*subscriber, "disconnect", "End all flows of a subscriber; TCP connections are reset",
                "  glocal subscriber disconnect alice\n  glocal subscriber disconnect 10.1.0.7\n\n"
                "It may begin new ones. To stop those too, add it to a set whose service has 'action: reject'.",
                [wanted, tenant](const set_options& given) { return subscriber_disconnect(given, *wanted, *tenant); });
  sub->add_option("ADDRESS|LABEL", *wanted, "an address, a prefix or a label")->required();
  sub->add_option("--tenant", *tenant, "whose addresses they are")->capture_default_str();
  add_format(sub, options.how.format);
}

} // namespace glocal::cli
