#pragma once
// Cap'n Proto 0.9 (Debian 12) leaves it to the compiler to turn this comparison round, which C++ does not do for a class
// that has its own operator!= (P2468). Without it <capnp/blob.h> does not compile.

#include_next <kj/string.h>

namespace kj {

inline bool operator==(const char* text, const StringPtr& other) {
  return other == StringPtr{text};
}

} // namespace kj
