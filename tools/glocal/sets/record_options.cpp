// The options of `glocal subscriber load`, `set`, `rm`, `ls` and `export`.

#include "tools/glocal/options.hpp"
#include "tools/glocal/sets/record_commands.hpp"

namespace glocal::cli {

namespace {

void add_record_load_options(command to, set_options& options, record_options& wanted) {
  auto& columns = options.columns;
  const auto add_column = [&](const char* name, option_target into, const char* help) {
    return to.add_option(name, into, help).option_text("NAME|NUMBER");
  };
  to.add_option("FILE", &options.file, "a list or CSV; - is standard input").required();
  add_column("--name-column", &columns.label, "the column of the names");
  add_column("--column", &columns.members, "a column of fixed addresses; repeatable").one_value_each();
  add_column("--down-column", &columns.down, "the column of the plans' rates down");
  add_column("--up-column", &columns.up, "the column of the plans' rates up");
  add_column("--sets-column", &columns.sets, "the column of the sets");
  add_column("--site-column", &columns.site, "the column of the sites");
  to.add_flag("--dry-run", options.is_dry_run, "say what would be added, changed and removed, and change nothing");
  to.add_flag("--allow-removals", wanted.allows_removals,
              "load the file though it looks cut off, as when it lacks over a tenth of the records");
}

void add_record_edit_options(command to, record_edit_request& edit) {
  const auto add_list = [&](const char* name, std::optional<std::vector<std::string>>& into, const char* help) {
    const auto take = [&into](const std::string& text) {
      into = text.empty() ? std::vector<std::string>{} : std::vector{text};
    };
    return to.add_text(name, take, help);
  };
  // An empty value is one: a site is taken away by it, and a rate is refused.
  const auto add_text = [&](const char* name, std::optional<std::string>& into, const char* help) {
    return to.add_text(name, [&into](const std::string& text) { into = text; }, help);
  };
  to.add_option("NAME", &edit.name, "the subscriber").required();
  add_text("--down", edit.down, "the most that it gets, such as 50M or unlimited").option_text("RATE");
  add_text("--up", edit.up, "the most that it sends").option_text("RATE");
  add_text("--site", edit.site, "its site; '' for none").option_text("SITE");
  add_list("--sets", edit.sets, "all its sets; '' for none").option_text("SET,...");
  to.add_option("--add-set", &edit.add_sets, "one more; repeatable").option_text("SET").one_value_each();
  to.add_option("--remove-set", &edit.remove_sets, "one less; repeatable").option_text("SET").one_value_each();
  add_list("--addresses", edit.addresses, "all its fixed addresses and prefixes; '' for none")
      .option_text("ADDRESS,...");
  to.add_option("--add-address", &edit.add_addresses, "one more; repeatable").option_text("ADDRESS").one_value_each();
  to.add_option("--remove-address", &edit.remove_addresses, "one less; repeatable")
      .option_text("ADDRESS")
      .one_value_each();
}

void add_record_listing_options(command to, record_options& wanted) {
  auto unknown =
      to.add_flag("--unknown", wanted.lists_unknown, "the names of live sessions and leases that have no record");
  to.add_option("--set", &wanted.set, "only the records that name this set").option_text("SET").excludes(unknown);
  to.add_option("--site", &wanted.site, "only those of this site").option_text("SITE").excludes(unknown);
  to.add_option("--limit", &wanted.limit, "at most so many")
      .range(std::uint64_t{1}, std::uint64_t{100'000})
      .show_default();
}

} // namespace

void add_record_commands(command subscriber, set_options& options) {
  auto& wanted = subscriber.variable<record_options>();
  const auto add = [&](const char* name, const char* what, const char* examples,
                       int (*run)(const set_options&, const record_options&)) {
    auto made = subscriber.add_command(name, what, examples);
    add_whom_to_ask(made, options.how, "30min");
    made.add_option("--tenant", &wanted.tenant, "whose subscribers they are").show_default();
    made.runs([&options, &wanted, run] { return run(options, wanted); });
    return made;
  };
  const auto load = add(
      "load", "Replace all subscribers' records by those of a billing export, as one step",
      "  glocal subscriber load billing.csv --dry-run\n"
      "  glocal subscriber load export.csv --name-column Login --sets-column Options\n"
      "  glocal subscriber load ShapedDevices.csv --site-column 'Parent Node'\n\n"
      "A list has lines such as '10.1.0.7 dave down=50M up=10M sets=kids,gold site=north' or 'name=erin sets=kids'.\n"
      "CSV with headings such as name, ipv4, ipv6, down, up, sets and site needs no options; - names no column.\n"
      "Exit code 7: the store has the records, and an edge not yet.",
      record_load);
  add_record_load_options(load, options, wanted);
  const auto edit =
      add("set", "Change what is named of one subscriber's record, or make the record",
          "  glocal subscriber set dave --down 100M --up 20M\n"
          "  glocal subscriber set dave --add-set suspended\n\n"
          "The next 'subscriber load' replaces the record. 'glocal set add suspended name=dave' outlasts that.",
          record_set);
  add_record_edit_options(edit, wanted.edit);
  const auto remove = add("rm", "Remove subscribers' records", "  glocal subscriber rm dave", record_remove);
  remove.add_option("NAME", &wanted.names, "the subscribers").required();
  for (const auto& each : {load, edit, remove}) {
    each.add_flag("--no-wait", options.skips_edges,
                  "return when the store has the change, without waiting for the edges");
    add_format(each, options.how.format);
  }
  const auto list = add("ls", "List the records, or the subscribers who are online without one",
                        "  glocal subscriber ls --set suspended\n  glocal subscriber ls --unknown", record_list);
  add_record_listing_options(list, wanted);
  add_format(list, options.how.format);
  add("export", "Print all records, as 'subscriber load' reads them", "  glocal subscriber export > subscribers.txt",
      record_export);
}

} // namespace glocal::cli
