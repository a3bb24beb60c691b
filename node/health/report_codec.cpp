#include "node/health/report_codec.hpp"

#include "actors/model/codec_parts.hpp"
#include "node/health/json_fields.hpp"
#include "schema/health.capnp.h"

namespace glocal::node {

std::string encode_report(const node_report& report) {
  const auto status = dump(report.status, true), store = dump(report.store, true);
  return model::parts::to_bytes<schema::NodeReport>([&](schema::NodeReport::Builder out) {
    out.setStatus(model::parts::text(status));
    out.setStore(model::parts::text(store));
  });
}

node_report decode_report(std::string_view bytes) {
  const auto object_in = [](capnp::Text::Reader text) {
    const auto parsed = nlohmann::json::parse(model::parts::read(text), nullptr, false);
    return parsed.is_object() ? parsed : nlohmann::json{};
  };
  auto out = model::parts::from_bytes<schema::NodeReport>(bytes, [&](schema::NodeReport::Reader in) {
    return node_report{object_in(in.getStatus()), object_in(in.getStore())};
  });
  return out && out->status.is_object() ? std::move(*out) : node_report{.error = "its report can't be read"};
}

} // namespace glocal::node
