#pragma once
// Which of a site's keys checks or signs a message (RFC 9301 section 5.6). Pure functions.

#include "actors/lisp/datagram.hpp"
#include "actors/lisp/settings.hpp"

#include <optional>

namespace glocal::lisp {

/// The site's key of that id, if it may be used with the algorithm.
[[nodiscard]] const site_key* find_key(const site& of, std::uint8_t id, std::uint8_t algorithm_id) noexcept;

/// Whether an acknowledgement was signed with one of the site's keys. @param payload its datagram.
[[nodiscard]] bool is_signed_by(const site& of, const map_notify_ack& ack, byte_view payload);

/// A Map-Notify for a subscriber of the site, signed with the site's first key and the strongest algorithm that the key
/// and the site's profile allow. Nothing if the profile can't take the record.
/// @param local our address; the kernel chooses one if it is of another family than `to`.
[[nodiscard]] std::optional<datagram> subscriber_notify(const site& of, const ip_address& to, const ip_address& local,
                                                        std::uint64_t nonce, mapping_record record);

} // namespace glocal::lisp
