#include "actors/sets/set_uploads.hpp"

#include "actors/members/member_forms.hpp"

namespace glocal::actors {

std::optional<members::bad_line> add_lines(members::member_list& to, std::string_view text, members::name_rule names) {
  std::string conflict;
  const auto merge = [&](const members::member& one) {
    const auto known = to.find(one.key);
    if (!known)
      return void(to.put(one.view()));
    const bool is_name = members::name_in(one.key).has_value();
    const members::member both{one.key, known->label.empty() && !is_name ? one.label : std::string{known->label},
                               known->plan.has_limit() ? known->plan : one.plan};
    if (!is_name && !one.label.empty() && !names.same(one.label, both.label) && conflict.empty())
      conflict =
          members::text_of(one.key) + " has the label '" + one.label + "' here, and '" + both.label + "' earlier";
    if (one.plan.has_limit() && one.plan != both.plan && conflict.empty())
      conflict =
          members::text_of(one.key) + " has " + plan_text(one.plan) + " here, and " + plan_text(both.plan) + " earlier";
    to.put(both.view());
  };
  const members::member_sink add = [&](const members::member& one) {
    if (const auto name = members::name_in(one.key))
      merge(members::name_member(*name, names, one.plan));
    else
      merge(one);
  };
  for (std::size_t number = 1; !text.empty(); ++number) {
    const auto end = std::min(text.find('\n'), text.size());
    if (const auto read = members::each_member_of_line(text.substr(0, end), add); !read || !conflict.empty())
      return members::bad_line{number, read ? conflict : read.error()};
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return {};
}

std::optional<set_uploads::content> set_uploads::take(const std::string& id) {
  const std::lock_guard lock{mutex_};
  auto found = all_.extract(id);
  return found ? std::optional{std::move(found.mapped().sent)} : std::nullopt;
}

bool set_uploads::keep(const std::string& id, content sent) {
  const std::lock_guard lock{mutex_};
  return all_.size() < most && all_.emplace(id, upload{std::move(sent), std::chrono::steady_clock::now()}).second;
}

void set_uploads::expire() {
  const std::lock_guard lock{mutex_};
  std::erase_if(all_, [now = std::chrono::steady_clock::now()](const auto& each) {
    return now - each.second.used > idle_timeout;
  });
}

} // namespace glocal::actors
