// Any bytes as a datagram, as the attributes of a request that has the right secret, and as a message to an edge.

#include "actors/radius/edge_messages.hpp"
#include "actors/radius/radius_report.hpp"

#include <cstdlib>
#include <cstring>

using namespace glocal;
using namespace glocal::actors::radius;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes{reinterpret_cast<const char*>(data), size};
  (void)parse_request(bytes, "secret");
  (void)changes_in(runtime::make_message(awaited_changes::kind, bytes));
  (void)reply_in(runtime::make_message(edge_reply::kind, bytes));
  if (const auto news = news_in(runtime::make_message(holder_news::kind, bytes)); news && !news_in(message_of(*news)))
    std::abort();
  auto status = std::string{12, 1}.append(18, '\0').append(bytes.substr(0, 4000));
  sign(status, "secret"); // for its length
  if (parse_request(status, "secret"))
    std::abort();
  auto packet = std::string{4, 1}.append(18, '\0').append(bytes.substr(0, 4000));
  sign(packet, "secret");
  if (parse_request(packet, "another"))
    std::abort();
  const auto asked = parse_request(packet, "secret");
  if (!asked)
    return 0;
  gateway_clocks clocks;
  if (const auto said = report_of(*asked, {}, clocks, 1'800'000'000'000); // as the backlog keeps it
      said && !actors::row_in<report>(fields::to_json(*said)))
    std::abort();
  for (const auto& [type, address] : asked->addresses)
    if (address.length > address.address.bits() || ip_prefix::make(address.address, address.length) != address)
      std::abort();
  if (response_to(*asked, "secret").size() > packet.size())
    std::abort();
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  constexpr std::array<std::uint8_t, 30> attributes{40, 6,    0, 0,   0,    1,  8, 6, 10, 1,  0, 7,   123, 8,   0,
                                                    32, 0x20, 1, 0xd, 0xb8, 33, 4, 1, 2,  11, 6, 'k', 'i', 'd', 's'};
  const auto news = message_of(holder_news{1, 2, 3, {{{}, "bob"}}});
  const auto seed = index == 0 ? std::as_bytes(std::span{attributes.data(), attributes.size()}) : news.view();
  const auto size = index <= 1 ? std::min(capacity, seed.size()) : 0;
  std::memcpy(out, seed.data(), size);
  return size;
}
