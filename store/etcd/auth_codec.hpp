#pragma once
// How a user of etcd says who it is, and what etcd says to one that it does not take. Pure; answers are hostile.
// Source: etcd's "gRPC gateway", section Authentication.

#include <optional>
#include <string>
#include <string_view>

namespace glocal::store::etcd {

/// For /v3/auth/authenticate.
[[nodiscard]] std::string authenticate_request(const std::string& user, const std::string& password);
/// Fit for a header. Empty: this etcd asks for none yet. Nothing: it refuses, or is no etcd.
[[nodiscard]] std::optional<std::string> token_of(std::string_view answer);
/// Whether an error's body, or a line of a watch, refuses for who asks. Nothing has happened then.
[[nodiscard]] bool is_denial(std::string_view answer);

} // namespace glocal::store::etcd
