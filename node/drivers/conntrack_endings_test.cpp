#include "node/drivers/conntrack_endings.hpp"

#include <catch2/catch.hpp>

namespace {

using namespace glocal;
using namespace glocal::node;
using namespace std::chrono_literals;

const conntrack_endings::clock::time_point handover{10h};

struct ending_conntrack {
  /// @param responder behind a mapping.
  void begin(const std::string& tuple, std::chrono::seconds after_handover, const char* responder = nullptr) {
    conntrack_entry made{parse_five_tuple(tuple).value(), parse_five_tuple(tuple).value().reversed()};
    if (responder != nullptr)
      made.reply.source = parse_ip(responder).value();
    entries.set_time(handover + after_handover);
    entries.began(made);
  }

  std::set<std::string> erased(const char* prefix, bool includes_tcp,
                               const std::vector<model::nat_socket>& closed = {}) {
    actors::ended_addresses which;
    which.add(parse_prefix(prefix).value(), handover);
    endings.add(which, includes_tcp, closed, handover + 2s);
    std::set<std::string> out;
    while (endings.next_due())
      for (const auto& each : endings.take_some(entries, handover + 2s)) {
        out.insert(to_string(each.tuple));
        entries.forget(each);
      }
    return out;
  }

  session_tracker entries{[](const conntrack_entry&) { return true; }};
  conntrack_endings endings;
};

using tuple_texts = std::set<std::string>;

} // namespace

TEST_CASE("the entries of a former holder are erased, those of TCP only after the resets") {
  ending_conntrack it;
  const std::string tcp = "tcp 10.1.0.7:1 > 192.0.2.9:80", udp = "udp 10.1.0.7:1 > 192.0.2.9:53",
                    inward = "udp 192.0.2.9:7 > 198.51.100.0:1030", ping = "icmp 10.1.0.7:5 > 192.0.2.9:5";
  for (const auto& each : {tcp, udp, ping})
    it.begin(each, -1s);
  it.begin(inward, -1s, "10.1.0.7");
  it.begin("udp 10.1.0.7:2 > 192.0.2.9:53", 1s); // the next holder's
  for (int port = 1; port < 10'000; ++port)      // more than one step
    it.begin("udp 10.1.0.8:" + std::to_string(port) + " > 192.0.2.9:53", -1s);
  CHECK(it.erased("10.1.0.7", false) == tuple_texts{udp, inward, to_string(parse_five_tuple(ping).value())});
  CHECK(it.erased("10.1.0.7", true) == tuple_texts{tcp});
}

TEST_CASE("the entries of all hosts of a delegated prefix are erased") {
  ending_conntrack it;
  const std::string from = "udp [2001:db8:7:1::5]:1 > [2001:db8::9]:53",
                    to = "udp [2001:db8::9]:1 > [2001:db8:7:2::5]:2";
  for (const auto& each : {from, to, std::string{"udp [2001:db8:8::5]:1 > [2001:db8::9]:53"}})
    it.begin(each, -1s);
  CHECK(it.erased("2001:db8:7::/56", false) == tuple_texts{from, to});
}

TEST_CASE("what has come in by a former holder's mapping before it was closed is erased") {
  ending_conntrack it;
  const std::string slipped_in = "tcp 192.0.2.9:7 > 198.51.100.0:1030";
  it.begin(slipped_in, 1s, "10.1.0.7");
  it.begin("tcp 192.0.2.9:7 > 198.51.100.0:1031", 1s, "10.1.0.7");
  it.begin("tcp 192.0.2.9:8 > 198.51.100.0:1030", 3s, "10.1.0.7"); // the next holder has drawn that port
  CHECK(it.erased("10.1.0.7", false, {{parse_ip("198.51.100.0").value(), 1030, ip_protocol::tcp}}) ==
        tuple_texts{slipped_in});
}

TEST_CASE("an entry that a dump lists is as old as the kernel says") {
  ending_conntrack it;
  const auto tuple = parse_five_tuple("udp 10.1.0.7:1 > 192.0.2.9:53").value();
  const auto age = GENERATE(10min, 30min);
  it.entries.set_time(handover + 20min);
  it.entries.listed({.original = tuple,
                     .reply = tuple.reversed(),
                     .made = std::chrono::system_clock::now().time_since_epoch() - age});
  CHECK(it.erased("10.1.0.7", true).size() == (age == 30min ? 1 : 0));
}
