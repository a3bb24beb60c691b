#pragma once
// Whether what an operator has typed names a flow. Threading: a pure function.

#include <string_view>

namespace glocal::cli {

/// An address or a port is that of one end, and other text is a part of `tuple` that cuts no number in two: 4000 is not
/// in 40001, nor 10.1.0.1 in 10.1.0.11. Each tuple that it names contains the text.
[[nodiscard]] bool names_tuple(std::string_view text, std::string_view tuple);

} // namespace glocal::cli
