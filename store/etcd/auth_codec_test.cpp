#include "store/etcd/auth_codec.hpp"

#include <catch2/catch.hpp>

namespace glocal::store::etcd {

TEST_CASE("a token is one word, or it would be a header of the etcd's choice") {
  CHECK(token_of(R"({"header":{},"token":"abcDEF.17"})") == "abcDEF.17");
  CHECK(token_of(R"({"error":"etcdserver: authentication is not enabled","code":9})") == "");
  for (const auto* answer : {R"({"token":"a\r\nHost: other"})", R"({"token":""})", R"({"token":7})", "[]", "",
                             R"({"error":"etcdserver: authentication failed, invalid user ID or password"})"})
    CHECK_FALSE(token_of(answer));
  CHECK_FALSE(token_of(R"({"token":")" + std::string(5000, 'x') + R"("})"));
}

TEST_CASE("a refusal for who asks is told from one for what is asked") {
  CHECK(is_denial(R"({"error":"etcdserver: invalid auth token","code":16})"));
  CHECK(is_denial(R"({"result":{"canceled":true,"cancel_reason":"desc = etcdserver: permission denied"}})"));
  CHECK_FALSE(is_denial(R"({"error":"etcdserver: requested lease not found","code":5})"));
}

} // namespace glocal::store::etcd
