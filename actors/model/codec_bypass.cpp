// Requests for bypass, and their answers.
#include "actors/model/bypass.hpp"
#include "actors/model/codec_parts.hpp"
#include "schema/mano.capnp.h"

namespace glocal::model {
namespace {

using parts::malformed;
using parts::read;
using parts::text;
using parts::write;

void write(schema::BypassRequest::Builder out, const bypass_request& value) {
  out.setInstance(text(value.instance));
  out.setLease(value.lease);
  out.setSentNs(value.sent_ns);
  auto questions = out.initQuestions(static_cast<unsigned>(value.questions.size()));
  for (unsigned i = 0; i < value.questions.size(); ++i) {
    questions[i].setId(value.questions[i].id);
    questions[i].setPath(value.questions[i].path);
    write(questions[i].initTuple(), value.questions[i].tuple);
  }
  out.setReleased(kj::arrayPtr(value.released.data(), value.released.size()));
}

bypass_request read(schema::BypassRequest::Reader in) {
  if (in.getQuestions().size() > most_bypass_items || in.getReleased().size() > most_bypass_items)
    throw malformed{};
  bypass_request out{read(in.getInstance()), in.getLease(), in.getSentNs()};
  for (const auto each : in.getQuestions())
    out.questions.push_back({each.getId(), each.getPath(), read(each.getTuple())});
  for (const auto id : in.getReleased())
    out.released.push_back(id);
  return out;
}

void write(schema::BypassNews::Builder out, const bypass_news& value) {
  out.setInstance(text(value.instance));
  out.setLease(value.lease);
  out.setSeries(value.series);
  out.setNumber(value.number);
  out.setSentNs(value.sent_ns);
  auto answers = out.initAnswers(static_cast<unsigned>(value.answers.size()));
  for (unsigned i = 0; i < value.answers.size(); ++i) {
    const auto& each = value.answers[i];
    answers[i].setId(each.id);
    answers[i].setVerdict(static_cast<std::uint8_t>(each.is));
    write(answers[i].initLeavesAs(), each.leaves_as);
    answers[i].setRefreshMs(static_cast<std::uint32_t>(each.refresh.count()));
  }
}

bypass_news read(schema::BypassNews::Reader in) {
  if (in.getAnswers().size() > most_bypass_items)
    throw malformed{};
  bypass_news out{read(in.getInstance()), in.getLease(), in.getSeries(), in.getNumber(), in.getSentNs()};
  for (const auto each : in.getAnswers()) {
    if (each.getVerdict() > static_cast<std::uint8_t>(bypass_news::verdict::gone))
      throw malformed{};
    out.answers.push_back({each.getId(), static_cast<bypass_news::verdict>(each.getVerdict()), read(each.getLeavesAs()),
                           std::chrono::milliseconds{each.getRefreshMs()}});
  }
  return out;
}

} // namespace

GLOCAL_MODEL_CODEC(bypass_request, BypassRequest)
GLOCAL_MODEL_CODEC(bypass_news, BypassNews)

} // namespace glocal::model
