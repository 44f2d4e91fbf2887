#include "model/wal_tail.h"

#include <algorithm>
#include <charconv>

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {

std::string wal_stream_name(ServerId server, uint64_t random) {
  return fmt::format("{}-{:016x}", server, random);
}

std::optional<ServerId> wal_stream_owner(std::string_view name) {
  const size_t dash = name.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  int32_t server = 0;
  uint64_t random = 0;
  std::from_chars(name.data(), name.data() + name.size(), server);
  std::from_chars(name.data() + dash + 1, name.data() + name.size(), random, 16);
  if (wal_stream_name(ServerId(server), random) != name) return std::nullopt;
  return ServerId(server);
}

Offset WalTail::loss_offset(LeaderEpoch loss_epoch, Offset end) const {
  if (loss_epoch.value < 0) return Offset(0);
  if (loss_epoch > last_epoch()) return end;
  // A restore or an undrop ends the tail with a span of the loss epoch, in which no server has led.
  return std::min(end, loss_epoch == last_epoch() ? spans.back().start : lost_at);
}

void WalTail::attach(WalSpan span) {
  STROM_CHECK(span.epoch > last_epoch(), "INV-4: a span of epoch {} follows one of epoch {}", span.epoch,
              last_epoch());
  while (!spans.empty() && spans.back().start >= span.start) spans.pop_back();
  spans.push_back(std::move(span));
  consolidate(consolidated);
}

void WalTail::consolidate(Offset end) {
  consolidated = std::max(consolidated, end);
  while (spans.size() > 1 && spans[1].start <= consolidated) spans.erase(spans.begin());
}

bool WalTail::needs(LeaderEpoch epoch, Offset end) const {
  if (epoch > last_epoch()) return true;  // This tail is older than the batch.
  return end > consolidated && std::ranges::count(spans, epoch, &WalSpan::epoch) > 0;
}

std::string WalTail::to_json() const {
  Json list = Json::array();
  for (const WalSpan& span : spans)
    list.push_back(Json{{"stream", span.stream}, {"epoch", span.epoch.value}, {"start", span.start.value}});
  Json json{{"consolidated", consolidated.value}, {"spans", std::move(list)}};
  if (home != kNoServer) json["home"] = home.value;
  if (lost_at > Offset(0)) json["lost_at"] = lost_at.value;
  return dump_json(json);
}

Result<WalTail> WalTail::parse_json(std::string_view json) {
  constexpr ErrorCode kBadTail = ErrorCode::kUnknownServerError;
  const Json document = STROM_TRY(parse_json_object(json, kBadTail));
  const JsonObject object(document, kBadTail, "write-ahead tail");
  WalTail tail;
  tail.consolidated = Offset(STROM_TRY(object.int64("consolidated")));
  tail.home = ServerId(STROM_TRY(object.optional_int32("home")).value_or(kNoServer.value));
  tail.lost_at = Offset(std::max<int64_t>(STROM_TRY(object.optional_int64("lost_at")).value_or(0), 0));
  const Json& list = *STROM_TRY(object.get("spans"));
  if (!list.is_array() || tail.consolidated < Offset(0))
    return make_error(kBadTail, "write-ahead tail: expected an offset and an array 'spans'");
  for (const Json& entry : list) {
    const JsonObject member(entry, kBadTail, "write-ahead span");
    WalSpan span;
    span.stream = STROM_TRY(member.text("stream"));
    span.epoch = LeaderEpoch(STROM_TRY(member.int32("epoch")));
    span.start = Offset(STROM_TRY(member.int64("start")));
    const Offset previous = tail.spans.empty() ? Offset(-1) : tail.spans.back().start;
    if (span.epoch <= tail.last_epoch() || span.start <= previous ||
        (!span.stream.empty() && !wal_stream_owner(span.stream)))
      return make_error(kBadTail, "write-ahead tail: the span of epoch {} is invalid", span.epoch);
    tail.spans.push_back(std::move(span));
  }
  return tail;
}

}  // namespace strom::model
