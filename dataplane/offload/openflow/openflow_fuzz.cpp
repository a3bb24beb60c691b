// Any bytes from the switch: as the beginning of a session, and in the middle of one that has entries.

#include "dataplane/offload/openflow/testing/model_switch.hpp"

#include <cstdlib>

using namespace glocal;
using namespace glocal::dataplane::openflow;

namespace {

/// @param rounds of an orderly session before `input`. @return what the switch would have said next.
bytes talk(int rounds, byte_view input) {
  testing::model_switch model;
  entry_slots slots{64, 1500, [] {}};
  testing::add_three_ports(slots);
  controller tested{{"fuzz.edge", "soft"}, slots, 1};
  std::uint64_t now_ns = second_ns;
  tested.connect(now_ns);
  auto next = testing::model_switch::greeting();
  for (int i = 0; i < rounds; ++i) {
    if (!tested.receive(next, now_ns) || !tested.advance(now_ns += 300 * millisecond_ns))
      std::abort();
    (void)slots.put(testing::udp_flow(static_cast<std::uint16_t>(i)));
    next = model.answer(tested.take_output());
  }
  if (!tested.receive(input, now_ns) || !tested.advance(now_ns))
    tested.disconnect();
  (void)model.answer(tested.take_output());
  (void)tested.status();
  return next;
}

constexpr int most_rounds = 8;

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto input = std::as_bytes(std::span{data, size});
  if (const auto read = read_message(input); read && *read && ((*read)->length < 8 || (*read)->length > size))
    std::abort();
  if (size > 0)
    (void)talk(data[size - 1] % most_rounds, input.first(size - 1));
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  if (index > most_rounds)
    return 0;
  auto seed = talk(static_cast<int>(index % most_rounds), {});
  if (index == most_rounds) // an error, a change of a port, and a packet-in
    for (const auto& [type, length] : {std::pair{1, 12}, {12, 80}, {10, 48}}) {
      const auto start = seed.size();
      append_number(seed, 0x0400U | type, 2);
      seed.resize(start + length);
      store_length(seed, start);
    }
  seed.push_back(static_cast<std::byte>(index));
  const auto size = std::min(capacity, seed.size());
  std::memcpy(out, seed.data(), size);
  return size;
}
