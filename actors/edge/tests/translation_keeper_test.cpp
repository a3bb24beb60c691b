// What an edge publishes of the tuples that its NATs make, and how another edge finds a reply's path by that.

#include "actors/edge/vnf/translation_keeper.hpp"

#include "actors/edge/tests/edge_world_test.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;

namespace {

class telling_driver final : public vnf_driver {
public:
  expected<started_vnf, std::string> start(const model::vnf_instance&, const model::vnf_class&) override {
    return started_vnf{};
  }
  expected<void, std::string> stop(const std::string&) override { return {}; }
  expected<std::string, std::string> run(const std::string&, const std::string&, const std::string&) override {
    return std::string{};
  }
  bool alive(const std::string&) const override { return true; }
  expected<translation_report, std::string> translations(const std::string&, const std::vector<five_tuple>&) override {
    return report;
  }

  translation_report report{.pairs = {}, .may_follow = true};
};

/// Stands for the flow exporter.
caf::behavior note_records(caf::event_based_actor*, std::vector<std::string>* heard) {
  return {[heard](const translations_recorded& news) {
    for (const auto& each : news.items)
      heard->push_back((each.until ? "end " : "begin ") +
                       (each.what.original ? to_string(each.what.original->source) : "unknown"));
  }};
}

struct world_with_keeper : world {
  static constexpr model::path_id path = 100;

  world_with_keeper() {
    e1.directory->add(edge_names::flow_exporter("e1"),
                      simulation.own(simulation.system().spawn(note_records, &records)));
  }

  void tell_keeper(const std::string& instance, model::tenant_id tenant = 0) {
    caf::anon_send(keeper, flows_translated{{{{tenant, outside, path}, instance}}});
    pass(500ms);
  }
  /// The original in the row; "no row" if there is none.
  std::string original(model::tenant_id tenant = 0) {
    const auto found = execute(store::get_op{store::table::translations, model::keys::flow(tenant, outside)}).found;
    if (!found)
      return "no row";
    const auto row = model::decode<model::translation>(found->value).value();
    return row.original ? to_string(*row.original) : "unknown";
  }

  std::vector<std::string> records;
  five_tuple inside = *parse_five_tuple(connection);
  five_tuple outside = *parse_five_tuple("tcp 198.51.100.1:7000 > 203.0.113.9:80");
  std::shared_ptr<telling_driver> driver = std::make_shared<telling_driver>();
  caf::actor keeper = simulation.own(simulation.system().spawn<translation_keeper>(
      translation_keeper_settings{"e1", lease, false}, driver, e1_client, e1.directory));
};

} // namespace

TEST_CASE("a translation is published while its flow lives, with its original once the function names that") {
  world_with_keeper w;
  w.tell_keeper("nat-1");
  CHECK(w.original() == "unknown");
  w.driver->report.pairs = {{w.inside, w.outside}};
  w.pass(500ms);
  CHECK(w.original() == connection);

  REQUIRE(w.execute(store::erase_op{store::table::translations, model::keys::flow(0, w.outside)}).ok());
  caf::anon_send(w.keeper, lease_regained{});
  w.pass(100ms);
  CHECK(w.original() == connection);

  w.tell_keeper("");
  CHECK(w.original() == "no row");
}

TEST_CASE("an original is not given to a tuple that a function has made for two tenants") {
  world_with_keeper w;
  w.tell_keeper("nat-1", 0);
  w.tell_keeper("nat-1", 7);
  w.driver->report.pairs = {{w.inside, w.outside}};
  w.pass(500ms);
  CHECK(w.original(0) == "unknown");
  CHECK(w.original(7) == "unknown");
}

TEST_CASE("the end of a translation leaves the row that its instance's next edge has written") {
  world_with_keeper w;
  w.tell_keeper("nat-1");
  w.put(store::table::translations, model::keys::flow(0, w.outside),
        model::encode(model::translation{"nat-1", "e2", w.path, 0, w.outside, w.inside}));
  w.tell_keeper("");
  CHECK(w.original() == connection);
}

TEST_CASE("a flow that ends before the function has answered is recorded with its original") {
  world_with_keeper w;
  std::vector<std::string> wanted{"end unknown"};
  if (GENERATE(false, true)) {
    w.driver->report.pairs = {{w.inside, w.outside}};
    wanted = {"begin 10.1.0.7", "end 10.1.0.7"};
  }
  caf::anon_send(w.keeper, flows_translated{{{{0, w.outside, w.path}, "nat-1"}}});
  w.tell_keeper("");
  CHECK(w.records == wanted);
  CHECK(w.original() == "no row");
}

TEST_CASE("each flow that has had a tuple between two questions is recorded, and the last one published") {
  world_with_keeper w;
  const auto next = *parse_five_tuple("tcp 10.1.0.8:4000 > 203.0.113.9:80");
  w.driver->report.pairs = {{w.inside, w.outside}, {next, w.outside}};
  const model::path_id former_path = w.path + GENERATE(0U, 1U);
  caf::anon_send(w.keeper,
                 flows_translated{{{{0, w.outside, former_path}, "nat-1"}, {{0, w.outside, former_path}, ""}}});
  w.tell_keeper("nat-1");
  CHECK(w.records == std::vector<std::string>{"begin 10.1.0.7", "end 10.1.0.7", "begin 10.1.0.8"});
  CHECK(w.original() == to_string(next));
}
