// Any bytes as a request to a resolver, its reply, or a derived row: nothing may crash, and what is read is written and
// read again as the same.

#include "actors/state/resolver_sessions.hpp"

#include <cstdlib>

using namespace glocal;
using namespace glocal::actors;

namespace {

template <class Decode>
void check_again(std::string_view bytes, Decode decode) {
  const auto value = decode(bytes);
  if (!value)
    return;
  const auto again = decode(encode(*value));
  if (!again || encode(*again) != encode(*value))
    std::abort();
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes{reinterpret_cast<const char*>(data), size};
  check_again(bytes, decode_resolver_request);
  check_again(bytes, decode_resolver_reply);
  check_again(bytes, decode_known_edge);
  check_again(bytes, decode_tenant_fact);
  if (const auto request = decode_resolver_request(bytes)) {
    const row_index rows;
    resolver_sessions sessions{rows};
    (void)sessions.apply("edge", *request);
    sessions.end("edge");
    if (sessions.topics() != 0)
      std::abort();
  }
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  const auto host = parse_prefix("10.1.0.7/32").value();
  const auto row = std::make_shared<const store::entry>(store::table::paths, "000002", "value", 7, 9);
  const std::array seeds{
      encode(resolver_request{3, 1, false, {{1, topic::hosts(5, host)}, {2, topic::paths_of("web")}}, {1}}),
      encode(resolver_reply{
          1, true, true, {2, 3}, {{resolver_item::kind::put, row}, {resolver_item::kind::answer, nullptr, 1, host}}}),
      encode(known_edge{"e1", {host.address}, 24, true, {"firewall"}, {{5, ip_family::v6, true}}}),
      encode(tenant_fact{tenant_fact::kind::site, 5, host})};
  return index >= seeds.size() || seeds[index].size() > capacity
             ? 0
             : seeds[index].copy(reinterpret_cast<char*>(out), capacity);
}
