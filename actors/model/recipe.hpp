#pragma once
// Which changes of a class take new instances.

#include "actors/model/model.hpp"

#include <cstdint>

namespace glocal::model {

/// What instances of a class are made of: driver, setup, command, ports, and whether they rewrite. Never 0.
[[nodiscard]] std::uint64_t recipe_of(const vnf_class& of);

} // namespace glocal::model
