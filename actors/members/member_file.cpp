#include "actors/members/member_file.hpp"

#include "actors/members/address_forms.hpp"
#include "actors/members/csv_layout.hpp"
#include "actors/members/usual_headings.hpp"

#include <algorithm>
#include <utility>

namespace glocal::members {

namespace {

/// A report has a title and a date above its headings. A misspelt heading is told without reading on through millions.
constexpr std::size_t most_title_rows = 20;

bool is_blank_row(const cell_list& row) {
  return std::ranges::all_of(row, [](const auto& cell) { return trimmed(cell).empty(); });
}

bool has_comment_sign(std::string_view text) noexcept {
  text = after_blanks(text);
  return text.starts_with('#') || text.starts_with(';');
}

/// Whether a bad line may be a row of CSV.
bool is_like_csv(std::string_view line, bool is_first) {
  return (!line.contains('=') && line.substr(0, line.find(" ;")).find_first_of(",;\"") != std::string_view::npos) ||
         (is_first && (line.contains('\t') || !begins_with_address(trimmed(line))));
}

class file_reader {
public:
  /// The one is for files of members and names, and the other for those of records.
  struct takers {
    std::function<bool(std::size_t, const member&)> of_members{};
    std::function<bool(std::size_t, const record_line&)> of_records{};
  };

  file_reader(std::istream& file, const csv_columns& columns, takers take)
      : lines_{file}, columns_{columns}, take_{[this, take = std::move(take.of_members)](const member& one) {
          note_taken(one.plan);
          goes_on_ = goes_on_ && take(at_, one);
        }},
        take_record_{[this, take = std::move(take.of_records)](const record_line& one) {
          note_taken(one.plan);
          goes_on_ = goes_on_ && take(at_, one);
        }} {}
  file_reader(const file_reader&) = delete;
  file_reader& operator=(const file_reader&) = delete;

  std::optional<bad_line> read() {
    try {
      if (!next_line())
        return {};
      auto bad = names_a_column() ? read_csv() : read_list();
      return goes_on_ ? bad : std::nullopt;
    } catch (line_problem& problem) {
      return goes_on_ ? std::optional{bad_line{at_, std::move(problem.why)}} : std::nullopt;
    }
  }

  [[nodiscard]] std::vector<std::string> notes() const {
    std::vector<std::string> out;
    if (layout_ && layout_->leaves_out_rates())
      out.emplace_back(std::string{"the file's rates are no plans here; to load them, "} +
                       (has_records() ? "" : "leave out --column, or ") + "add --down-column and --up-column");
    if (without_plan_ != 0)
      out.push_back(std::string{has_records() ? "rows" : "members"} +
                    " whose rates are empty, 0 or unlimited get no plan of their own: " +
                    std::to_string(without_plan_) + ", the first in line " + std::to_string(first_without_plan_));
    return out;
  }

  [[nodiscard]] bool ends_within_line() const noexcept { return is_last_line_taken_; }

private:
  [[nodiscard]] bool has_records() const noexcept { return columns_.has == file_content::records; }

  [[nodiscard]] bool names_a_column() const noexcept {
    const auto& [members, label, down, up, sets, site, has] = columns_;
    return !members.empty() ||
           (has_records() && label.size() + down.size() + up.size() + sets.size() + site.size() > 0);
  }

  void note_taken(rate_plan plan) {
    const bool is_new_row = std::exchange(last_taken_, at_) != at_;
    is_last_line_taken_ = lines_.lacks_last_end();
    if (layout_ && layout_->has_rates() && !plan.has_limit() && (is_new_row || !has_records()) && without_plan_++ == 0)
      first_without_plan_ = at_;
  }

  expected<void, std::string> take_line() const {
    if (has_records())
      return each_record_of_line(line_, take_record_);
    return columns_.has == file_content::names ? each_name_of_line(line_, take_) : each_member_of_line(line_, take_);
  }

  void take_row(const cell_list& row) const {
    if (has_records())
      layout_->each_record(row, take_record_);
    else
      layout_->each_member(row, take_);
  }

  bool next_line() {
    at_ = lines_.number() + 1;
    return goes_on_ && lines_.next(line_);
  }

  std::optional<bad_line> read_list() {
    do
      if (const auto read = take_line(); !read) {
        bad_line bad{at_, read.error()};
        if (is_like_csv(line_, last_taken_ == 0))
          bad.why += has_records() ? "; if the file is CSV, name the column of names with --name-column"
                     : columns_.has == file_content::names
                         ? "; if the file is CSV, name the column of names with --column"
                         : "; if the file is CSV, name the column of addresses with --column";
        if (const auto refused =
                last_taken_ != 0 || columns_.has == file_content::names ? bad : find_known_headings(bad))
          return refused;
        read_rows();
        break;
      }
    while (next_line());
    return {};
  }

  /// Looks for the headings of ShapedDevices.csv, or the usual ones of records, from the present line on.
  /// @return what is wrong with them; `of_list` if there are none.
  std::optional<bad_line> find_known_headings(const bad_line& of_list) {
    try {
      const auto bad = find_first_row();
      return has_known_headings_ ? bad : of_list;
    } catch (const line_problem&) {
      return of_list;
    }
  }

  std::optional<bad_line> read_csv() {
    auto bad = find_first_row();
    if (layout_)
      read_rows();
    return bad;
  }

  /// Skips comments and titles, from the present line on. Takes the members of the first row, if it has no headings.
  /// @return what is wrong with the first row that is no comment, if no row has the columns.
  std::optional<bad_line> find_first_row() {
    std::optional<bad_line> first_bad;
    std::optional<char> stated_separator;
    std::size_t titles = 0;
    do {
      if (line_.size() == 5 && line_.starts_with("sep=")) { // a hint for Excel
        stated_separator = line_.back();
        continue;
      }
      separator_ = stated_separator.value_or(separator_of(line_));
      if (is_surely_comment())
        continue;
      const auto row = cells_of(line_, separator_, lines_);
      if (is_blank_row(row))
        continue;
      auto layout = csv_layout::of(columns_, row, separator_);
      has_known_headings_ = are_libreqos_headings(row) || (has_records() && are_headings_of_records(row));
      if (has_known_headings_ && !layout)
        return bad_line{at_, std::move(layout.error())};
      // `#` and `#id` are also headings, and a row may begin with an empty cell.
      const bool may_be_comment = has_comment_sign(line_) || has_comment_sign(row[0]);
      if (layout && (!may_be_comment || layout->is_by_name() || layout->is_libreqos() || layout->has_member(row))) {
        if (!layout_.emplace(std::move(*layout)).has_header())
          take_row(row);
        return {};
      }
      const bool has_address =
          std::ranges::any_of(row, [](const auto& cell) { return begins_with_address(trimmed(cell)); });
      if (layout || (may_be_comment && !(has_address && row[0].empty())))
        continue;
      if (!first_bad)
        first_bad = {at_, std::move(layout.error())};
      if (has_address || ++titles > most_title_rows)
        break;
    } while (next_line());
    return first_bad;
  }

  [[nodiscard]] bool is_surely_comment() const noexcept {
    return line_.starts_with("# ") || (line_.starts_with("; ") && separator_ != ';') ||
           (line_.starts_with('#') && layout_ && layout_->is_libreqos());
  }

  void read_rows() {
    while (next_line()) {
      if (is_surely_comment())
        continue;
      const auto row = cells_of(line_, separator_, lines_);
      if (!is_blank_row(row) && (!has_comment_sign(line_) || layout_->is_data(row)))
        take_row(row);
    }
  }

  line_reader lines_;
  const csv_columns& columns_;
  const member_sink take_;
  const record_sink take_record_;
  std::string line_;
  /// The number of the line, or of a row's first line, that is being read.
  std::size_t at_ = 0;
  /// The same of the last that had anything; 0: none had.
  std::size_t last_taken_ = 0;
  bool goes_on_ = true, is_last_line_taken_ = false;
  /// Of CSV.
  std::optional<csv_layout> layout_;
  char separator_ = ',';
  bool has_known_headings_ = false;
  /// Members that have none though the file has columns of rates, and the line of the first.
  std::size_t without_plan_ = 0, first_without_plan_ = 0;
};

} // namespace

std::optional<bad_line> read_member_file(std::istream& file, const csv_columns& columns,
                                         const std::function<bool(std::size_t line, const member&)>& take,
                                         std::vector<std::string>* notes) {
  file_reader reader{file, columns, {.of_members = take}};
  auto bad = reader.read();
  if (notes != nullptr)
    *notes = reader.notes();
  return bad;
}

std::optional<bad_line> read_record_file(std::istream& file, csv_columns columns,
                                         const std::function<bool(std::size_t line, const record_line&)>& take,
                                         record_file_notes* notes) {
  columns.has = file_content::records;
  file_reader reader{file, columns, {.of_records = take}};
  auto bad = reader.read();
  if (notes != nullptr)
    *notes = {reader.notes(), reader.ends_within_line()};
  return bad;
}

} // namespace glocal::members
