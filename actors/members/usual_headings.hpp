#pragma once
// The headings by which the columns of a CSV file of records are found, where the user names none.
//
// Threading: pure functions.

#include "actors/members/csv_row.hpp"
#include "actors/members/member_file.hpp"

namespace glocal::members {

/// Its letters and digits in lower case, which is all that LibreQoS compares. Other scripts stay as they are.
[[nodiscard]] std::string letters_of(std::string_view heading);
[[nodiscard]] bool is_heading_of_names(std::string_view heading);
/// One is a heading of names, and none is an address.
[[nodiscard]] bool are_headings_of_records(const cell_list& row);
/// Gives the columns that `wanted` leaves open the numbers of those that have the usual headings. @error for the user:
/// two may have the same, or there is only one rate.
[[nodiscard]] expected<csv_columns, std::string> with_usual_columns(csv_columns wanted, const cell_list& first_row);

} // namespace glocal::members
