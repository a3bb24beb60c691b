// A request for offloads and a frame, from a guest that may write into both what it likes.

#include "dataplane/wire/offloaded_frame.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <cstdlib>
#include <cstring>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < sizeof(offload_request))
    return 0;
  const auto input = std::as_bytes(std::span{data, size});
  const auto frame = input.subspan(sizeof(offload_request));
  offloaded_frame from{frame, load_native<offload_request>(input.data())};
  for (std::size_t count = 0; !from.is_done(); ++count) {
    packet_buffer room{{}, 0, 256};
    const auto bad = from.next(room.view);
    parsed_packet segment;
    if (count > size || (count > 0 && (bad || parse(room.view.view(), segment))))
      std::abort();
  }
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  const std::pair<offload_request, bytes> inputs[] = {
      {{1, 1, 0, 40, 34, 16}, packet_builder{}.tcp(1, 2).payload(bytes(100)).build()},
      {{1, 5, 0, 40, 54, 6}, packet_builder{}.ip("2001:db8::1", "2001:db8::2").udp(1, 2).payload(bytes(100)).build()},
      {{1, 1, 0, 40, 76, 16},
       packet_builder{}.udp(1, 4789).payload(packet_builder{}.tcp(1, 2).payload(bytes(100)).build()).build()},
      {{1, 1, 0, 40, 68, 16}, // GRE, whose flags are in the first MAC address
       packet_builder{}.raw(47, packet_builder{}.tcp(1, 2).payload(bytes(100)).build()).build()},
      {{1, 0, 0, 0, 34, 6}, packet_builder{}.udp(1, 2).payload("query").build()},
  };
  if (index >= std::size(inputs))
    return 0;
  const auto& [request, frame] = inputs[index];
  if (sizeof request + frame.size() > capacity)
    return 0;
  std::memcpy(out, &request, sizeof request);
  std::memcpy(out + sizeof request, frame.data(), frame.size());
  return sizeof request + frame.size();
}
