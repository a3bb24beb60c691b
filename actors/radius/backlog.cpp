#include "actors/radius/backlog.hpp"

#include "base/log.hpp"
#include "base/os/directories.hpp"
#include "base/os/state_file.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>

namespace glocal::actors::radius {
namespace {

constexpr std::string_view backlog_loss = "the RADIUS requests in it are lost, until their sessions' next ones";

/// False if a line is none.
bool read_reports(std::string_view lines, std::vector<report>& to) {
  std::vector<report> all;
  for (auto end = lines.find('\n'); end != std::string_view::npos; end = lines.find('\n')) {
    auto one = row_in<report>(lines.substr(0, end));
    if (!one)
      return false;
    all.push_back(std::move(*one));
    lines.remove_prefix(end + 1);
  }
  if (lines.empty())
    to.append_range(all | std::views::as_rvalue);
  return lines.empty();
}

std::vector<std::uint64_t> numbered_files(const std::filesystem::path& directory) {
  std::vector<std::uint64_t> out;
  std::error_code failure;
  for (std::filesystem::directory_iterator each{directory, failure}; each != std::filesystem::directory_iterator{};
       each.increment(failure)) {
    const auto name = each->path().filename().string();
    std::uint64_t number = 0;
    if (std::from_chars(name.data(), name.data() + name.size(), number).ec == std::errc{} &&
        name == std::to_string(number) && number != 0)
      out.push_back(number);
  }
  std::ranges::sort(out);
  return out;
}

} // namespace

backlog::backlog(std::filesystem::path directory, std::uint64_t most_bytes)
    : directory_{std::move(directory)}, most_bytes_{most_bytes} {
  find_damaged_files(directory_);
  for (const auto number : numbered_files(directory_)) {
    next_number_ = number + 1;
    file found{number};
    (void)read_state_file(path_of(number), backlog_loss, [&](std::string_view lines) {
      found = {number, static_cast<std::uint64_t>(std::ranges::count(lines, '\n')), lines.size(),
               row_in<report>(lines.substr(0, lines.find('\n'))).value_or(report{}).received};
      return true;
    });
    count(files_.emplace_back(found), true);
  }
}

std::filesystem::path backlog::path_of(std::uint64_t number) const {
  return directory_ / std::to_string(number);
}

void backlog::count(const file& one, bool is_added) {
  bytes_ = is_added ? bytes_ + one.bytes : bytes_ - one.bytes;
  const std::scoped_lock lock{size_mutex_};
  size_ = {files_.size(), is_added ? size_.requests + one.requests : size_.requests - one.requests,
           files_.empty() ? 0 : files_.front().since};
}

expected<void, std::string> backlog::add(std::span<const report> reports) {
  constexpr std::size_t most_rewritten_bytes = 64 << 10;
  if (reports.empty())
    return {};
  std::string lines;
  for (const auto& each : reports)
    lines += fields::to_json(each) + '\n';
  const std::scoped_lock lock{disk_};
  if (bytes_ + lines.size() > most_bytes_)
    return unexpected{
        fmt::format("{} is full, with the {} MiB of 'backlog_mib'", directory_.string(), most_bytes_ >> 20)};
  const auto number = tail_.empty() ? next_number_ : files_.back().number;
  auto content = tail_ + lines;
  auto failure = create_durable_directories(directory_);
  if (!failure)
    failure = write_state_file(path_of(number), content);
  if (failure)
    return unexpected{fmt::format("{} can't be written: {}", directory_.string(), failure.message())};
  if (tail_.empty())
    files_.push_back({.number = next_number_++, .since = reports.front().received});
  files_.back().requests += reports.size();
  files_.back().bytes += lines.size();
  count({.requests = reports.size(), .bytes = lines.size()}, true);
  tail_ = content.size() < most_rewritten_bytes ? std::move(content) : std::string{};
  return {};
}

expected<backlog::part, std::string> backlog::read(std::uint64_t behind) {
  constexpr std::size_t enough = 1000;
  const std::scoped_lock lock{disk_};
  part out;
  for (auto each = std::ranges::upper_bound(files_, behind, {}, &file::number);
       each != files_.end() && out.reports.size() < enough; ++each) {
    const auto path = path_of(each->number);
    std::error_code unknown;
    if (!read_state_file(path, backlog_loss,
                         [&](std::string_view lines) { return read_reports(lines, out.reports); }) &&
        std::filesystem::exists(path, unknown))
      return unexpected{path.string() + " can't be read"};
    out.last = each->number;
  }
  if (!files_.empty() && out.last == files_.back().number)
    tail_.clear();
  return out;
}

void backlog::erase(std::uint64_t last) {
  const std::scoped_lock lock{disk_};
  std::error_code failure;
  while (!files_.empty() && files_.front().number <= last) {
    const auto gone = files_.front();
    files_.pop_front();
    count(gone, false);
    if (std::filesystem::remove(path_of(gone.number), failure); failure)
      spdlog::warn("cannot remove {}: {}", path_of(gone.number).string(), failure.message());
  }
  // Else they would be carried out again after a loss of power, perhaps when their sessions are forgotten.
  (void)sync_directory(directory_);
}

backlog::extent backlog::size() const {
  const std::scoped_lock lock{size_mutex_};
  return size_;
}

} // namespace glocal::actors::radius
