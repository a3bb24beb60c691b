#pragma once
// What an edge's meters leave to its next process, as JSON: usage that the store may lack, and the subscribers.
//
// Threading: one thread at a time for a file. Each call blocks.

#include "actors/subscribers/usage_ledger.hpp"

#include <filesystem>

namespace glocal::actors {

/// Assigns the file's subscribers. @return its rows of usage. None if it is missing, or damaged and set aside.
[[nodiscard]] usage_values read_meter_file(const std::filesystem::path& file, meter_book& into);
/// Replaces it as one step, or removes it if there is nothing to keep. A failure is logged. @param book may be null.
void write_meter_file(const std::filesystem::path& file, const usage_values& usage, const meter_book* book);

} // namespace glocal::actors
