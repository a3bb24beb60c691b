#pragma once
// Which cells of a CSV file have members, labels, rates and the rest of records, as its first row and the user say. The
// headings of LibreQoS's ShapedDevices.csv are known: there a line that begins with `#` is a comment, and a device may
// have no address.
//
// Threading: a plain value.

#include "actors/members/csv_row.hpp"
#include "actors/members/member_file.hpp"
#include "actors/members/member_forms.hpp"
#include "actors/members/rate_columns.hpp"

namespace glocal::members {

[[nodiscard]] bool are_libreqos_headings(const cell_list& row);

class csv_layout {
public:
  /// @param wanted without members: those of ShapedDevices.csv, or of records the usual ones. @error why this is not
  /// the first row, for the user.
  [[nodiscard]] static expected<csv_layout, std::string> of(const csv_columns& wanted, const cell_list& first_row,
                                                            char separator);

  [[nodiscard]] bool has_header() const noexcept { return has_header_; }
  /// Whether a heading of the first row was asked for by its name.
  [[nodiscard]] bool is_by_name() const noexcept { return is_by_name_; }
  [[nodiscard]] bool is_libreqos() const noexcept { return is_libreqos_; }
  [[nodiscard]] bool has_rates() const noexcept { return rates_.has_any(); }
  /// It is ShapedDevices.csv or has records, and the columns that are read are without its rates.
  [[nodiscard]] bool leaves_out_rates() const noexcept { return leaves_out_rates_; }
  /// Whether a cell of members has what is meant as one.
  [[nodiscard]] bool has_member(const cell_list& row) const;
  /// Whether a row that begins with `#` or `;` is data all the same, such as that of the customer `#2`.
  [[nodiscard]] bool is_data(const cell_list& row) const;

  /// Of several columns, such as one for IPv4 and one for IPv6, some may be empty. @throws line_problem
  void each_member(const cell_list& row, const member_sink& take) const;
  /// A row may have no address. @throws line_problem
  void each_record(const cell_list& row, const record_sink& take) const;

private:
  csv_layout() = default;

  expected<std::size_t, std::string> place_of(std::string_view column, const cell_list& first_row);
  expected<void, std::string> find_places(const csv_columns& wanted, const cell_list& first_row);
  [[nodiscard]] bool may_be_headings(const cell_list& first_row) const;
  /// @return whether there is any.
  bool each_in_cells(const cell_list& row, std::string_view label, const member_sink& take) const;
  void check_not_shifted(const cell_list& row) const;

  std::vector<std::size_t> members_;
  std::optional<std::size_t> label_, sets_, site_;
  file_content has_ = file_content::members;
  rate_columns rates_;
  /// Of the first row.
  std::size_t width_ = 0;
  bool has_header_ = false, is_by_name_ = false, is_libreqos_ = false, leaves_out_rates_ = false;
};

} // namespace glocal::members
