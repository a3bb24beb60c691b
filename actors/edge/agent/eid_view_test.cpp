#include "actors/edge/agent/eid_view.hpp"

#include "actors/model/keys.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::actors;

namespace {

model::eid_mapping of_edge(const char* eid, const char* node, const char* rloc, model::tenant_id tenant = 0) {
  return {tenant, parse_prefix(eid).value(), node, parse_ip(rloc).value()};
}

model::eid_mapping of_site(const char* eid, const char* rloc) {
  auto out = of_edge(eid, "", rloc);
  out.registration.emplace().rlocs = {out.rloc};
  return out;
}

/// The edge "here", with 10.1.0.0/24 at port 3, and what its switch was told last.
struct viewer {
  void put(const model::eid_mapping& mapping) { view.put(model::keys::mapping(mapping.tenant, mapping.eid), mapping); }
  void erase(const char* eid) { view.erase(model::keys::mapping(0, parse_prefix(eid).value())); }
  std::string route(const char* address, model::tenant_id tenant = 0) {
    if (auto changed = view.changed_routes())
      routes = std::move(changed);
    return in_words(routes->lookup(tenant, parse_ip(address).value()));
  }
  std::string sender(const char* rloc, model::tenant_id tenant = 0) {
    if (auto changed = view.changed_rlocs())
      rlocs = std::move(changed);
    return in_words(rlocs->lookup(tenant, parse_ip(rloc).value()));
  }
  static std::string in_words(const dataplane::eid_route* route) {
    if (route == nullptr)
      return "none";
    if (route->is_local())
      return "port " + std::to_string(route->port);
    return route->is_unknown() ? "unknown" : (route->is_site() ? "site " : "edge ") + to_string(route->rloc);
  }

  eid_view view{"here", {{3, 0, {parse_prefix("10.1.0.0/24").value()}, "cafe"}}};
  std::shared_ptr<const dataplane::eid_table> routes, rlocs;
};

} // namespace

TEST_CASE("what is attached here is local, what is elsewhere has its RLOC, per tenant") {
  viewer it;
  it.put(of_edge("10.1.0.0/24", "inet", "172.16.4.2"));
  it.put(of_edge("10.1.0.0/24", "inet", "172.16.4.2", 5));
  it.put(of_edge("10.9.0.0/24", "here", "172.16.1.2"));
  it.put(of_edge("10.8.0.0/24", "dc1", "0.0.0.0"));
  CHECK(it.route("10.1.0.7") == "port 3");
  CHECK(it.route("10.1.0.7", 5) == "edge 172.16.4.2");
  CHECK(it.route("10.9.0.7") == "none");
  CHECK(it.route("10.8.0.7") == "none");
  it.erase("10.1.0.0/24");
  CHECK(it.route("10.1.0.7") == "port 3");
}

TEST_CASE("where EIDs of another mapping system are has yet to be found out") {
  viewer it;
  auto delegated = of_edge("198.18.0.0/16", "", "0.0.0.0");
  delegated.registration.emplace().site = "(elsewhere)";
  it.put(delegated);
  CHECK(it.route("198.18.0.7") == "unknown");
}

TEST_CASE("traffic goes to the first of merged registrations that has a locator, and to the next when that ends") {
  viewer it;
  const auto key = [](const char* xtr) { return model::keys::merged_mapping(0, *parse_prefix("192.0.0.0/2"), xtr); };
  it.put(of_site("192.0.0.0/24", "10.0.9.2")); // its key begins as theirs
  it.view.put(key("c"), of_site("192.0.0.0/2", "10.0.4.2"));
  it.view.put(key("b"), of_site("192.0.0.0/2", "10.0.3.2"));
  it.view.put(key("a"), of_site("192.0.0.0/2", "0.0.0.0"));
  CHECK(it.route("192.168.1.7") == "site 10.0.3.2");
  it.view.erase(key("b"));
  CHECK(it.route("192.168.1.7") == "site 10.0.4.2");
  it.view.erase(key("c"));
  CHECK(it.route("192.168.1.7") == "none");
  CHECK(it.route("192.0.0.7") == "site 10.0.9.2");
}

TEST_CASE("a visitor is local while its row names an attachment here") {
  viewer it;
  it.put(of_edge("10.2.0.0/24", "home", "172.16.2.2"));
  auto visitor = of_edge("10.2.0.7/32", "here", "172.16.1.2");
  visitor.attachment = "closed";
  it.put(visitor);
  CHECK(it.route("10.2.0.7") == "edge 172.16.2.2");
  visitor.attachment = "cafe";
  it.put(visitor);
  CHECK(it.route("10.2.0.7") == "port 3");
  CHECK(it.view.visitors().size() == 1);
  visitor.node = "third";
  visitor.rloc = *parse_ip("172.16.3.2");
  it.put(visitor);
  CHECK(it.view.visitors().empty());
  CHECK(it.route("10.2.0.7") == "edge 172.16.3.2");
  CHECK(it.view.longest_match(0, *parse_ip("10.2.0.7"))->node == "third");
  CHECK(it.view.longest_match(0, *parse_ip("10.2.0.8"))->node == "home");
}

TEST_CASE("an RLOC is known as long as the list of edges or a site has it, and an edge's is no site's") {
  viewer it;
  const auto rloc = *parse_ip("10.0.3.2");
  it.put(of_edge("192.168.2.0/24", "dc1", "172.16.2.2"));
  CHECK(it.sender("172.16.2.2") == "none");
  it.view.trust_site(0, rloc, true);
  CHECK(it.sender("10.0.3.2") == "site 10.0.3.2");
  it.view.trust("dc1", {rloc});
  CHECK(it.sender("10.0.3.2") == "edge 10.0.3.2");
  it.view.trust("dc1", {*parse_ip("172.16.2.2")});
  CHECK(it.sender("10.0.3.2") == "site 10.0.3.2");
  it.view.trust_site(0, rloc, false);
  CHECK(it.sender("10.0.3.2") == "none");
  CHECK(it.sender("172.16.2.2") == "edge 172.16.2.2");
}

TEST_CASE("an RLOC is a site's for the tenants that it has registered with") {
  viewer it;
  const auto rloc = *parse_ip("10.0.3.2");
  it.view.trust_site(0, rloc, true);
  it.view.trust_site(5, rloc, true);
  CHECK(it.sender("10.0.3.2") == "site 10.0.3.2");
  it.view.trust_site(0, rloc, false);
  CHECK(it.sender("10.0.3.2") == "unknown");
  CHECK(it.sender("10.0.3.2", 5) == "site 10.0.3.2");
  CHECK(it.sender("10.0.3.2", 6) == "none");
  it.view.trust_site(5, rloc, false);
  CHECK(it.sender("10.0.3.2") == "none");
  CHECK(it.sender("10.0.3.2", 5) == "none");
}

TEST_CASE("a registration that is refreshed changes no table, and an edge that keeps its RLOC no RLOC") {
  viewer it;
  auto site = of_site("192.168.1.0/24", "10.0.3.2");
  it.put(site);
  it.view.trust("dc1", {*parse_ip("172.16.2.2")});
  CHECK((it.view.changed_routes() && it.view.changed_rlocs()));
  ++site.registration.value().nonce;
  it.put(site);
  it.view.trust("dc1", {*parse_ip("172.16.2.2")});
  CHECK((!it.view.changed_routes() && !it.view.changed_rlocs()));
}
