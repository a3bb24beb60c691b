#include "tools/glocal/flows/tuple_search.hpp"

#include <catch2/catch.hpp>

using glocal::cli::names_tuple;

TEST_CASE("a search names whole addresses and ports") {
  constexpr auto v4 = "tcp 198.51.100.11:40001 > 203.0.113.9:80", v6 = "udp [2001:db8::1:5]:53 > [2001:db8::2]:5";
  for (const auto* text : {"", "198.51.100.11", "198.51.100.11:40001", "40001", ":80", "198.51.100.", "tcp 198"})
    CHECK(names_tuple(text, v4));
  for (const auto* text : {"198.51.100.1", "198.51.100.11:4000", "4000", ":8", "98.51.100.11", "100", "3.0.113.9:80"})
    CHECK_FALSE(names_tuple(text, v4));
  CHECK(names_tuple("[2001:db8::2]:5", v6));
  CHECK_FALSE(names_tuple("2001:db8::1", v6));
  CHECK_FALSE(names_tuple("[2001:db8::1:5]:5", v6));
}
