#include "store/etcd/auth_codec.hpp"

#include "store/etcd/json_parts.hpp"

#include <algorithm>
#include <array>

namespace glocal::store::etcd {

std::string authenticate_request(const std::string& user, const std::string& password) {
  return nlohmann::json{{"name", user}, {"password", password}}.dump(-1, ' ', false,
                                                                     nlohmann::json::error_handler_t::replace);
}

std::optional<std::string> token_of(std::string_view answer) {
  // A JWT signed by an RSA key of 4096 bits has some 800.
  constexpr std::size_t longest = 4096;
  if (answer.find("etcdserver: authentication is not enabled") != std::string_view::npos)
    return "";
  const auto in = nlohmann::json::parse(answer, nullptr, false);
  const auto* found = member(in, "token");
  if (found == nullptr || !found->is_string())
    return std::nullopt;
  const auto& token = found->get_ref<const std::string&>();
  const bool is_word = std::ranges::all_of(token, [](char c) { return '!' <= c && c <= '~'; });
  return is_word && !token.empty() && token.size() <= longest ? std::optional{token} : std::nullopt;
}

bool is_denial(std::string_view answer) {
  // Their statuses differ by version, and a watch has none. Keys and values are base64: they hold no space.
  constexpr std::array<std::string_view, 6> words{"invalid auth token",        "permission denied",
                                                  "user name is empty",        "revision of auth store is old",
                                                  "revision in header is old", "CommonName of client"};
  return answer.find(' ') != std::string_view::npos &&
         std::ranges::any_of(words, [&](auto some) { return answer.find(some) != std::string_view::npos; });
}

} // namespace glocal::store::etcd
