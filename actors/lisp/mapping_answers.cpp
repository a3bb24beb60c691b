#include "actors/lisp/mapping_answers.hpp"

#include "dataplane/lisp/negative.hpp"

#include <algorithm>

namespace glocal::lisp {

mapping_answers::answer mapping_answers::answer_for(const instance_prefix& wanted) const {
  const auto found = database_.longest(wanted);
  if (!found)
    return negative_answer_for(wanted);
  answer out;
  if (!found->eid->is_proxied()) {
    out.forward_to = found->eid;
    out.about = found->prefix;
  }
  out.record = found->eid->record();
  // Longer prefixes inside the one found would be hidden by it in the asker's map-cache: the answer is about the part
  // around the EID that has none. (RFC 9301 section 5.5 sends them all along, which one request could make any number.)
  const auto inside = database_.neighbours(wanted);
  auto length = found->prefix.length;
  for (const auto& other : inside)
    if (found->prefix.contains(other))
      if (const auto hole = least_specific_hole(wanted.prefix.address, std::span{&other, 1}))
        length = std::max(length, std::min(hole->length, wanted.prefix.length));
  out.about = ip_prefix::make(wanted.prefix.address, length);
  out.record.eid = make_eid(out.about, wanted.instance_id);
  return out;
}

mapping_answers::answer mapping_answers::negative_answer_for(const instance_prefix& wanted) const {
  auto taken = database_.neighbours(wanted);
  sites_.add_neighbours(wanted, taken);
  const auto of = sites_.find(wanted);
  const std::uint8_t least = of ? of->prefix.length : std::uint8_t{0};
  const auto hole = least_specific_hole(wanted.prefix.address, taken);
  const auto length = std::min(std::max(least, hole ? hole->length : wanted.prefix.length), wanted.prefix.length);
  answer out;
  out.about = ip_prefix::make(wanted.prefix.address, length);
  out.record = negative_record(out.about, wanted.instance_id, map_action::natively_forward,
                               of ? unregistered_ttl_minutes : no_eid_ttl_minutes);
  out.record.authoritative = false;
  return out;
}

mapping_record mapping_answers::news_of(const instance_prefix& eid) const {
  if (const auto* exact = database_.find(eid))
    return exact->record();
  return answer_for(eid).record;
}

} // namespace glocal::lisp
