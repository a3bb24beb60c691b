// The rows of table `sessions`.
#include "actors/model/codec_parts.hpp"
#include "actors/model/session.hpp"

namespace glocal::model {
namespace {

using parts::data;
using parts::malformed;
using parts::read;
using parts::text;
using parts::write;

/// NF_CT_LABELS_MAX_SIZE, and NF_CT_HELPER_NAME_LEN without its NUL.
constexpr std::size_t most_label_bytes = 16, most_helper_bytes = 15;

void write(schema::Session::Connection::Builder out, const connection& value) {
  write(out.initOriginal(), value.original.tuple);
  write(out.initReply(), value.reply.tuple);
  out.setOriginalZone(value.original.zone);
  out.setReplyZone(value.reply.zone);
  out.setStatus(value.status);
  out.setTimeoutS(static_cast<std::uint32_t>(value.timeout.count()));
  out.setMark(value.mark);
  out.setTcpState(std::to_underlying(value.state));
  out.setOriginalWindowScale(value.window_scales[0]);
  out.setReplyWindowScale(value.window_scales[1]);
  if (!value.labels.empty())
    out.setLabels(data(value.labels));
  if (!value.helper.empty())
    out.setHelper(text(value.helper));
  if (value.master)
    write(out.initMaster(), *value.master);
  if (const auto& shifts = value.sequence_shifts)
    out.setSequenceShifts(kj::arrayPtr(shifts->data(), shifts->size()));
}

connection read(schema::Session::Connection::Reader in) {
  connection out{{read(in.getOriginal()), in.getOriginalZone()},
                 {read(in.getReply()), in.getReplyZone()},
                 in.getStatus(),
                 std::chrono::seconds{in.getTimeoutS()},
                 in.getMark(),
                 static_cast<tcp_state>(in.getTcpState()),
                 {in.getOriginalWindowScale(), in.getReplyWindowScale()},
                 read(in.getLabels()),
                 read(in.getHelper())};
  if (in.hasMaster())
    out.master = read(in.getMaster());
  if (const auto shifts = in.getSequenceShifts(); shifts.size() != 0) {
    if (shifts.size() != out.sequence_shifts.emplace().size())
      throw malformed{};
    for (unsigned i = 0; i < shifts.size(); ++i)
      out.sequence_shifts->at(i) = shifts[i];
  }
  const auto &original = out.original.tuple, &reply = out.reply.tuple;
  if (original.source.family != reply.source.family || original.protocol != reply.protocol ||
      out.labels.size() > most_label_bytes || out.helper.size() > most_helper_bytes)
    throw malformed{};
  return out;
}

void write(schema::Session::Builder out, const session& value) {
  out.setVnfClass(text(value.vnf_class));
  out.setHolder(value.holder);
  out.setOrigin(text(value.origin));
  out.setTenant(value.tenant);
  write(out.initFlow(), value.flow);
  out.setFlowVersion(value.flow_version);
  out.setPath(value.path);
  out.setTag(value.tag);
  out.setIsOfTranslation(value.is_of_translation);
  write(out.initEntry(), value.entry);
}

session read(schema::Session::Reader in) {
  return {read(in.getVnfClass()), in.getHolder(), read(in.getOrigin()), in.getTenant(),      read(in.getFlow()),
          in.getFlowVersion(),    in.getPath(),   in.getTag(),          read(in.getEntry()), in.getIsOfTranslation()};
}

} // namespace

GLOCAL_MODEL_CODEC(session, Session)

} // namespace glocal::model
