#pragma once
// A value or the reason there is none: `return unexpected{code};`. Builds for debugging and with sanitizers abort when
// the alternative that is not held is read.

#include <expected>

namespace glocal {

using std::expected;
using std::unexpected;

} // namespace glocal
