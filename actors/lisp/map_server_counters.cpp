#include "actors/lisp/map_server_counters.hpp"

namespace glocal::lisp {

std::string_view name(refusal why) noexcept {
  switch (why) {
  case refusal::oversized: return "oversized";
  case refusal::malformed: return "malformed";
  case refusal::unsupported: return "unsupported";
  case refusal::rate_limited: return "rate_limited";
  case refusal::not_ready: return "not_ready";
  case refusal::overloaded: return "overloaded";
  case refusal::unknown_site: return "unknown_site";
  case refusal::other_site: return "other_site";
  case refusal::more_specific: return "more_specific";
  case refusal::edge_owned: return "edge_owned";
  case refusal::unauthenticated: return "unauthenticated";
  case refusal::unknown_key: return "unknown_key";
  case refusal::authentication_failed: return "authentication_failed";
  case refusal::replayed: return "replayed";
  case refusal::no_itr_rloc: return "no_itr_rloc";
  case refusal::no_etr: return "no_etr";
  case refusal::unsolicited: return "unsolicited";
  case refusal::peer_profile: return "peer_profile";
  case refusal::store_failed: return "store_failed";
  }
  return "";
}

} // namespace glocal::lisp
