#pragma once
// Whether a backup has every row that the heads of its sets name. A long one may lack rows that were erased meanwhile.

#include <string>

namespace glocal::node {

/// Which set of the backup in `directory` can't be read back whole, for people; empty if all can.
[[nodiscard]] std::string set_fault_in(const std::string& directory);

} // namespace glocal::node
