#include "tools/glocal/flows/traffic_view.hpp"

#include <catch2/catch.hpp>

using namespace glocal::cli;
using nlohmann::json;

namespace {

json path(const char* service, const char* chain, int flows, int total, int packets, int bytes) {
  return {{"service", service},   {"path", chain},      {"chain", chain}, {"flows", flows},
          {"flows_total", total}, {"packets", packets}, {"bytes", bytes}};
}

traffic_context context() {
  return {json::parse(R"({"services": [{"name": "web", "tenant": 0}, {"name": "mail", "tenant": 7}]})"),
          json::parse(R"({"instances": [{"name": "fw-1", "node": "dc1"}, {"name": "opt-1", "node": "dc2"}]})"),
          json::parse(
              R"({"links": [{"from": "a", "to": "dc1", "delay_us": 100}, {"from": "dc1", "to": "dc2", "delay_us": 50},
                                    {"from": "b", "to": "dc1", "delay_us": 400}]})")};
}

} // namespace

TEST_CASE("edges' traffic adds up by service and tenant, as rates between two looks") {
  const std::vector<traffic_sample> samples{
      {"a",
       {{"paths", {path("web", "fw-1 > opt-1", 3, 10, 100, 1000)}}},
       {{"paths", {path("web", "fw-1 > opt-1", 3, 14, 300, 5000), path("mail", "fw-1", 1, 1, 10, 100)}},
        {"decisions", {{{"service", "web"}, {"p50_us", 200}, {"p99_us", 900}}}},
        {"talkers",
         {{{"service", "web"}, {"tenant", 0}, {"source", "10.1.0.7"}, {"bytes", 10}, {"packets", 1}, {"flows", 1}}}}},
       2},
      {"b",
       {{"paths", json::array()}},
       {{"paths", {path("web", "fw-1", 1, 1, 0, 0)}},
        {"talkers",
         {{{"service", "web"}, {"tenant", 0}, {"source", "10.1.0.7"}, {"bytes", 30}, {"packets", 1}, {"flows", 1}},
          {{"service", "web"}, {"tenant", 0}, {"source", "10.1.0.8"}, {"bytes", 20}, {"packets", 9}, {"flows", 2}}}}},
       2},
  };
  const auto summary = traffic_summary(samples, context());
  const auto& web = summary["services"][0];
  CHECK(web["service"] == "web");
  CHECK(web["flows"] == 4);
  CHECK(web["flows_per_s"] == 2.5);
  CHECK(web["packets_per_s"] == 100);
  CHECK(web["bytes_per_s"] == 2000);
  CHECK(web["latency_us"] == (3 * 150 + 400) / 4.0);
  CHECK(web["decision_p99_us"] == 900);
  CHECK(summary["services"][1]["tenant"] == 7);
  CHECK(summary["tenants"].size() == 2);
  CHECK(summary["talkers"][0]["source"] == "10.1.0.7");
  CHECK(summary["talkers"][0]["bytes"] == 40);
  const auto tables = traffic_tables(summary, 1);
  CHECK(tables.find("10.1.0.7") != std::string::npos);
  CHECK(tables.find("10.1.0.8") == std::string::npos);
}

TEST_CASE("a link of a chain that is not published is estimated") {
  auto known = context();
  known.instances["instances"].push_back({{"name", "fw-2"}, {"node", "b"}});
  const traffic_sample sample{"a", {{"paths", json::array()}}, {{"paths", {path("web", "fw-2", 1, 1, 0, 0)}}}, 1};
  CHECK(traffic_summary({sample}, known)["services"][0]["latency_us"] == 400);
}

TEST_CASE("a class that is gone past adds nothing to a chain's length") {
  const auto length_of = [](const char* chain) -> json {
    const traffic_sample sample{"a", {{"paths", json::array()}}, {{"paths", {path("web", chain, 1, 1, 0, 0)}}}, 1};
    return traffic_summary({sample}, context())["services"][0]["latency_us"];
  };
  REQUIRE(length_of("fw-1").is_number());
  CHECK(length_of("fw-1 > (down)") == length_of("fw-1"));
}

TEST_CASE("each edge's rates are over the time between its own answers, also when it has started again") {
  const auto having = [](int packets) { return json{{"paths", {path("web", "fw-1", 1, 1, packets, 0)}}}; };
  const std::vector<traffic_sample> samples{
      {"a", having(100), having(500), 4}, {"b", having(100), having(120), 1}, {"c", having(9000), having(6), 2}};
  CHECK(traffic_summary(samples, context())["services"][0]["packets_per_s"] == 100 + 20 + 3);
}

TEST_CASE("a chain of which a link is not measured has no latency, and nothing is no traffic") {
  const std::vector<traffic_sample> samples{{"c", {}, {{"paths", {path("web", "fw-1", 1, 1, 1, 1)}}}}};
  CHECK(traffic_summary(samples, context())["services"][0]["latency_us"].is_null());
  CHECK(traffic_tables(traffic_summary({}, {}), 5).empty());
}
