#pragma once
// What all commands read the nodes' JSON with.

#include "node/health/json_fields.hpp"

namespace glocal::cli {

using node::at, node::cell, node::dump, node::list;

} // namespace glocal::cli
