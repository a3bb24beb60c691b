// A NAT's pool as a part of other values. Only codecs include it.
#pragma once

#include "actors/model/codec_parts.hpp"

namespace glocal::model::parts {

void write(schema::NatPool::Builder out, const nat_pool& value);
[[nodiscard]] nat_pool read(schema::NatPool::Reader in);

} // namespace glocal::model::parts
