#include "store/etcd/etcd_codec.hpp"

#include "base/base64.hpp"

#include <catch2/catch.hpp>

using namespace glocal::store;
using namespace glocal::store::etcd;

namespace {

const member a{"a", 1}, b{"b", 18'000'000'000'000'000'001u};
const std::string header = R"("header":{"cluster_id":"14841639068965178418","revision":"9"})";
const std::string key = "/glocal/lab/register/3";
const std::vector<read_call> one_read{{key}};

std::string responses(const std::string& all) {
  return "{" + header + R"(,"responses":[)" + all + "]}";
}

std::string found(const std::string& name, const std::string& version, const std::string& value) {
  return R"({"response_range":{"kvs":[{"key":")" + glocal::to_base64(name) + R"(","mod_revision":)" + version +
         R"(,"value":")" + glocal::to_base64(value) + R"("}]}})";
}

std::string failed(const std::string& range) {
  return R"({"response_txn":{"responses":[)" + range + "]}}";
}

} // namespace

TEST_CASE("a view in etcd is read as it was written") {
  const slot_view view{7, b, {a, b}, ~store_id{0}};
  CHECK(decode_view(encode_view(view, "w")) == view);
  const std::string one =
      R"("epoch":1,"primary":{"node":"a","incarnation":1},"members":[{"node":"a","incarnation":1}])";
  CHECK(decode_view("{" + one + "}").value().store == 0);
  CHECK_FALSE(decode_view("{" + one + R"(,"store":"7"})"));
}

TEST_CASE("views that no replica writes are refused") {
  CHECK_FALSE(decode_view(""));
  CHECK_FALSE(decode_view("[]"));
  CHECK_FALSE(decode_view(encode_view({1, a, {b}}, "w")));    // the primary is no member
  CHECK_FALSE(decode_view(encode_view({1, a, {b, a}}, "w"))); // not ascending
  CHECK_FALSE(decode_view(encode_view({1, a, {a, a}}, "w")));
  CHECK_FALSE(decode_view(R"({"epoch":-1,"primary":{"node":"a","incarnation":1},"members":[]})"));
  CHECK_FALSE(decode_view(R"({"epoch":1,"primary":{"node":7,"incarnation":1},"members":[]})"));
}

TEST_CASE("an absent key reads as version 0") {
  const auto read = decode_results(responses(R"({"response_range":{}})"), one_read);
  REQUIRE(read);
  CHECK(read->value.at(0) == register_value{});
  CHECK(read->cluster == 14841639068965178418u);
}

TEST_CASE("answers that are not what was asked for are refused") {
  const std::vector<set_call> one_set{{key, 3, encode_view({1, a, {a}}, "w")}};
  const std::string odd[] = {"",
                             "null",
                             "{}",
                             "[[[[",
                             "{" + header + "}",
                             R"({"header":{"cluster_id":"0","revision":"1"},"responses":[{"response_range":{}}]})",
                             R"({"header":{"cluster_id":"-3","revision":"1"},"responses":[{"response_range":{}}]})",
                             R"({"header":{"cluster_id":"99999999999999999999999","revision":"1"}})",
                             responses(""),
                             responses(R"({"response_range":{}},{"response_range":{}})"),
                             responses(R"({"response_txn":{"succeeded":1,"responses":[{"response_put":{}}]}})")};
  for (const auto& text : odd) {
    INFO(text);
    CHECK_FALSE(decode_results(text, one_read));
    CHECK_FALSE(decode_results(text, one_set));
  }
  const std::string odd_ranges[] = {"{}",
                                    R"({"response_range":7})",
                                    R"({"response_range":{"kvs":7}})",
                                    R"({"response_range":{"kvs":[]}})",
                                    found("another key", R"("5")", one_set[0].value),
                                    found(key, "5", one_set[0].value)}; // a number as such
  for (const auto& range : odd_ranges) {
    INFO(range);
    CHECK_FALSE(decode_results(responses(range), one_read));
    CHECK_FALSE(decode_results(responses(failed(range)), one_set));
  }
}

TEST_CASE("a key that holds no view gives its own call nothing, and costs the others of its request nothing") {
  const slot_view view{1, a, {a}};
  const auto junk = found(key, R"("5")", "{}"), sound = found("other", R"("6")", encode_view(view, "w"));
  const auto read = decode_results(responses(junk + "," + sound), std::vector<read_call>{{key}, {"other"}});
  REQUIRE(read);
  CHECK_FALSE(read->value.at(0));
  CHECK(read->value.at(1) == register_value{6, view});
  const auto value = encode_view(view, "another");
  const auto set = decode_results(responses(failed(junk) + "," + failed(sound)),
                                  std::vector<set_call>{{key, 3, value}, {"other", 3, value}});
  REQUIRE(set);
  CHECK(set->value.at(0).what == set_outcome::kind::unknown);
  CHECK(set->value.at(1).what == set_outcome::kind::conflict);
}

TEST_CASE("a compare-and-set that failed because it had happened before is done") {
  const auto value = encode_view({1, a, {a}}, "w");
  const auto outcome_of = [answer = responses(failed(found(key, R"("5")", value)))](const set_call& call) {
    return decode_results(answer, std::span{&call, 1});
  };
  const auto ours = outcome_of({key, 3, value});
  REQUIRE(ours);
  CHECK(ours->value.at(0).what == set_outcome::kind::done);
  CHECK(ours->value.at(0).now.version == 5);
  const auto others = outcome_of({key, 3, encode_view({1, a, {a}}, "another")});
  REQUIRE(others);
  CHECK(others->value.at(0).what == set_outcome::kind::conflict);
  CHECK_FALSE(outcome_of({key, 5, value})); // the version was there, and yet it failed
}

TEST_CASE("a watch goes on behind what it has heard, and from now when the history is gone") {
  CHECK(decode_watch(R"({"result":{)" + header + "}}", prefix_of("lab"))->value.next == 10);
  CHECK(decode_watch(R"({"result":{)" + header + R"(,"canceled":true,"compact_revision":"8"}})", prefix_of("lab"))
            ->value.next == 0);
  CHECK_FALSE(decode_watch(R"({"error":{"message":"x"}})", prefix_of("lab")));
}
