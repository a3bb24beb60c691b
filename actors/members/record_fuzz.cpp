// Any bytes as a file of records or of names: they are refused with a cause, or give lines that are written and read
// back as the same, and that become members or name the line of a contradiction.

#include "actors/members/member_forms.hpp"
#include "actors/members/record_list.hpp"

#include <cstdlib>
#include <cstring>
#include <sstream>

using namespace glocal::members;

namespace {

void require(bool holds) {
  if (!holds)
    std::abort();
}

void check_records(const std::string& text, const csv_columns& columns) {
  std::istringstream file{text};
  record_list all;
  const auto bad = read_record_file(file, columns, [&](std::size_t, const record_line& one) {
    std::string line;
    append_record_line(line, one);
    require(!all.add_lines(line, {}));
    line.pop_back();
    std::size_t count = 0;
    const auto read = each_record_of_line(line, [&](const record_line& again) { count += again == one ? 1 : 2; });
    require(read && count == 1);
    return true;
  });
  require(!bad || (bad->line > 0 && !bad->why.empty()));
  if (const auto members = all.members(); members)
    members->each([&](record one) {
      require(is_key(one.key) && (name_in(one.key) || members->find(name_key(name_rule{}.fold(one.label)))));
    });
  else
    require(members.error().line > 0 && members.error().line <= all.lines());
}

void check_names(const std::string& text, const csv_columns& columns) {
  std::istringstream file{text};
  (void)read_member_file(file, columns, [](std::size_t, const member& one) {
    std::string line;
    append_line(line, one.view());
    line.pop_back();
    member again;
    require(each_member_of_line(line, [&](const member& each) { again = each; }) && again == one && name_in(one.key));
    return true;
  });
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text{reinterpret_cast<const char*>(data), size};
  check_records(text, {});
  check_records(text, {.members = {"2"}, .label = "1", .sets = "3", .site = "4"});
  check_names(text, {.has = file_content::names});
  check_names(text, {.members = {"1"}, .has = file_content::names});
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  using namespace std::string_view_literals;
  constexpr std::array inputs{
      "10.1.0.7 Dave down=50M up=10M sets=kids,gold site=North Hill # a\r\n2001:db8::/56\tdave\nname=erin sets=a\n"sv,
      "name=\"a \"\"b\"\" # c\" site=\"x\" up=1M down=2M\n10.0.0.1-9\tFlat # 4\tsets=a b\n10.0.1.1 name=cn=x\n"sv,
      "\xef\xbb\xbfUser;IPv4;IPv6;Down Mbps;Up Mbps;Sets;Site\r\n\xc3\x84rni;10.0.0.1;::1;2,5;1;\"a;b\";x\r\nbo;;;;;;\r\n"sv,
      "Circuit ID,Device ID,IPv4,IPv6,Download Max Mbps,Upload Max Mbps\n1,1,10.0.0.1,,2.5,1\n1,2,,,2.5,1\n"sv,
      "dave\n\"Doe, Jo\" ; a\nname=erin down=1M up=1M\n# b\n\"; c\",10.0.0.2,a,b\n"sv,
  };
  if (index >= inputs.size())
    return 0;
  const auto size = std::min(capacity, inputs[index].size());
  std::memcpy(out, inputs[index].data(), size);
  return size;
}
