// Followers and keepers against three store nodes, in virtual time.

#include "actors/catalogue/catalogue_keeper.hpp"

#include "actors/catalogue/catalogue_edits_test.hpp"
#include "actors/catalogue/catalogue_follower.hpp"
#include "actors/model/codec.hpp"
#include "actors/store/tests/store_cluster_test.hpp"

using namespace glocal;
using namespace glocal::actors;
using namespace std::chrono_literals;

namespace {

/// The priority of each service.
using priorities = std::map<std::string, std::uint32_t>;

struct recording_follower : runtime::observed_actor {
  recording_follower(caf::actor_config& config, caf::actor client, std::shared_ptr<std::vector<priorities>> out)
      : observed_actor{config, "follower", "follower"}, store_{*this, std::move(client)}, out_{std::move(out)} {}
  caf::behavior make_behavior() override {
    follower_.start();
    return follower_.handler().or_else(store_.handler());
  }
  void record() {
    auto& seen = out_->emplace_back();
    for (const auto& [name, service] : follower_.now().services)
      seen[name] = service.priority;
  }

  actor_store store_;
  std::shared_ptr<std::vector<priorities>> out_;
  catalogue_follower follower_{
      *this, store_, {}, {[this](const catalogue_view&) { record(); }, [](const std::string&) {}}};
};

std::string service_row(const std::string& name, std::uint32_t priority) {
  model::service out;
  out.name = name;
  out.priority = priority;
  return model::encode(out);
}

struct catalogue_cluster : store_cluster {
  using store_cluster::store_cluster;

  void follow() { sim.own(sim.system().spawn<recording_follower>(client, seen)); }
  void start_keepers() {
    for (const auto& [name, host] : hosts)
      sim.own(sim.system().spawn<catalogue_keeper>(host.client));
  }
  void put(const std::string& key, const std::string& value) {
    REQUIRE(run(store::put_op{store::table::catalogue, key, value, 0}));
  }
  void edit(const descriptor_edits& edits) { REQUIRE(testing::edit_catalogue(run, edits)); }
  stored_catalogue all_versions() { return testing::read_catalogue(run, catalogue_extent::all_versions).value(); }
  catalogue_rows all_rows() {
    std::optional<catalogue_rows> out;
    scan_catalogue(*user, [&](auto table) { out = table.value().rows; });
    await([&] { return out.has_value(); });
    return out.value();
  }
  void pass(std::chrono::milliseconds span) {
    sim.run();
    sim.advance(span);
  }

  std::shared_ptr<std::vector<priorities>> seen = std::make_shared<std::vector<priorities>>();
  const testing::run_operation run = [this](store::operation operation) {
    const auto result = store::contract_probe{*this}.execute(std::move(operation));
    return result ? std::optional{*result} : std::nullopt;
  };
};

} // namespace

TEST_CASE("a follower sees only whole catalogues and ends with the last, also when it is cut off in between") {
  const auto seed = GENERATE(range(1U, 4U));
  INFO("seed " << seed);
  catalogue_cluster it{seed};
  it.follow();
  it.pass(1s);
  constexpr std::size_t services = 600; // more than one batch of reads
  constexpr std::uint32_t changes = 6;
  for (std::uint32_t change = 1; change <= changes; ++change) {
    descriptor_edits edits;
    for (std::size_t i = 0; i < services; ++i)
      edits.emplace("service/" + std::to_string(i), service_row(std::to_string(i), change));
    std::optional<bool> has_won;
    write_commit(*it.user, commit_of_edits(it.all_versions(), edits, {}, true).value(),
                 [&](const auto& won) { has_won = won.value(); });
    it.await([&] { return has_won.has_value(); });
    REQUIRE(has_won == true);
    if (change % 3 != 0)
      continue;
    it.sim.network().partition({{"e1"}, {"s1", "s2", "s3"}});
    it.pass(5s);
    it.sim.network().heal();
    it.pass(10s);
  }
  REQUIRE(it.seen->front().empty());
  for (const auto& each : std::span{*it.seen}.subspan(1)) {
    REQUIRE(each.size() == services);
    CHECK(std::ranges::all_of(each, [&](const auto& one) { return one.second == each.at("0"); }));
  }
  CHECK(it.seen->back().at("0") == changes);
}

TEST_CASE("a follower keeps its catalogue while the next one has a row missing or malformed") {
  catalogue_cluster it;
  it.edit({{"service/a", service_row("a", 1)}});
  it.follow();
  it.pass(1s);
  const auto commit =
      commit_of_edits(it.all_versions(), {{"service/a", ""}, {"service/b", service_row("b", 2)}}, {}, true).value();
  const auto& rows = commit.rows.at(0);
  REQUIRE(store::key_of(rows.at(0)).starts_with(model::keys::all_descriptors));
  REQUIRE(it.run(rows.at(1)));
  const bool is_malformed = GENERATE(false, true);
  if (is_malformed)
    it.put(store::key_of(rows[0]), "garbage");
  REQUIRE(it.run(commit.head).value().ok());
  it.pass(5s);
  CHECK(*it.seen == std::vector<priorities>{{{"a", 1}}});
  is_malformed ? it.edit({{"service/b", service_row("b", 2)}}) : (void)it.run(rows[0]);
  it.pass(1s);
  CHECK(*it.seen == std::vector<priorities>{{{"a", 1}}, {{"b", 2}}});
}

TEST_CASE("a catalogue of 0.1.0 is migrated once with its history, and no follower takes it for an empty one") {
  catalogue_cluster it;
  const bool comes_later = GENERATE(false, true);
  if (comes_later) {
    it.start_keepers();
    it.pass(2s);
  }
  it.put("former/service/web/0000000040", service_row("web", 40));
  it.put("former/service/web/0000000041", service_row("web", 41));
  it.put("service/web", service_row("web", 42));
  it.put("former/service/gone/0000000001", service_row("gone", 1));
  it.put("former/service/torn/0000000001", service_row("torn", 1)); // by a change that failed after this write
  it.put("service/torn", service_row("torn", 1));
  it.put("service/unreadable", "garbage");
  it.follow();
  it.pass(2s);
  REQUIRE(it.seen->empty());
  it.put("seeded", "s1");
  if (!comes_later)
    it.start_keepers();
  it.pass(2s);

  CHECK(*it.seen == std::vector<priorities>{{{"torn", 1}, {"web", 42}}});
  const auto now = it.all_versions();
  CHECK(now.head.is_seeded);
  std::string all;
  for (const auto& [name, history] : now.descriptors)
    for (const auto& event : history) {
      all += name + (event.is_removal ? " -" : " +") + std::to_string(event.version) + ' ';
      if (!event.is_removal)
        CHECK(now.rows.at(descriptor_key(name, event)) == service_row(name.substr(name.find('/') + 1), event.version));
    }
  CHECK(all == "service/gone +1 service/gone -1 service/torn +1 service/web +40 service/web +41 service/web +42 ");

  it.edit({{"service/web", ""}});
  it.start_keepers();
  it.pass(2s);
  CHECK(it.seen->back() == priorities{{"torn", 1}});
}

TEST_CASE("rows that no head names are collected after their grace, and a change that stalled for so long fails") {
  catalogue_cluster it{std::nullopt, {}, 1, ~std::size_t{0}, 1};
  it.put("former/service/old/0000000001", service_row("old", 1));
  it.put("service/old", service_row("old", 2));
  it.start_keepers();
  it.pass(1s);
  for (std::uint32_t priority = 1; priority <= kept_versions + 5; ++priority)
    it.edit({{"service/a", service_row("a", priority)}});
  const auto stalled = commit_of_edits(it.all_versions(), {{"service/b", service_row("b", 1)}}, {}, true).value();
  for (const auto& row : stalled.rows.at(0))
    REQUIRE(it.run(row));
  const auto before = it.all_versions();
  const auto all = it.all_rows();
  it.pass(dead_row_grace - 1min);
  CHECK(it.all_rows() == all);
  it.pass(dead_row_grace * 3);
  CHECK(it.all_rows() == before.rows);
  CHECK_FALSE(it.run(stalled.head).value().ok());
  CHECK(have_same_content(it.all_versions(), before));
}
