#include "admin/log_positions.h"

#include <algorithm>

#include "base/clock.h"
#include "base/contains.h"
#include "base/quantity.h"
#include "text/time_text.h"

namespace strom::admin {

bool is_relative_time(std::string_view text) { return text.starts_with('-') && text.back() > '9'; }

std::optional<int64_t> parse_point_in_time(std::string_view given, model::Timestamp now) {
  if (const auto time = text::parse_timestamp(given, true); time.ok()) return time->millis;
  if (!is_relative_time(given)) return std::nullopt;
  const auto age = parse_duration(given.substr(1));
  if (!age.ok()) return std::nullopt;
  return std::max<int64_t>(0, now.value - age->count());
}

Result<client::Position> parse_position(std::string_view option, const std::string& text) {
  if (text == "earliest") return client::Position::earliest();
  if (text == "latest") return client::Position::latest();
  const std::string_view digits = std::string_view(text).substr(text.starts_with('-') ? 1 : 0);
  if (!digits.empty() && digits.size() < 19 &&
      std::ranges::all_of(digits, [](char c) { return c >= '0' && c <= '9'; })) {
    const model::Offset offset(std::stoll(text));
    return text.starts_with('-') && offset.value == 0 ? client::Position::latest()
                                                      : client::Position::offset(offset);
  }
  if (const auto time = parse_point_in_time(text, model::Timestamp(SystemClock().wall_ms())))
    return client::Position::time(model::Timestamp(*time));
  return make_error(
      ErrorCode::kInvalidConfig,
      "{}: expected earliest, latest, an offset, or a time such as 2024-02-29T13:45:07Z or -1h, found '{}'",
      option, text);
}

async::Task<Result<client::BucketPositions>> reset_offsets(client::Admin& admin, ResetTarget target,
                                                           async::Deadline deadline) {
  using client::Position;
  const model::PhysicalTablePath& path = target.path;
  // A topic's consumers mean the timestamps of its records.
  const Position to = target.to.kind == Position::Kind::kTime
                          ? Position::record_time(model::Timestamp(target.to.value))
                          : target.to;
  const auto placement = STROM_CO_TRY(co_await admin.placement(path, target.table, deadline));
  const auto starts = STROM_CO_TRY(co_await admin.offsets(path, Position::earliest(), deadline));
  auto wanted = co_await admin.offsets(path, to, deadline);
  const auto ends = STROM_CO_TRY(co_await admin.offsets(path, Position::latest(), deadline));
  if (wanted.code() == ErrorCode::kInvalidTimestamp) wanted = ends;  // The time has not come yet.
  if (!wanted.ok()) co_return wanted.error();
  client::BucketPositions offsets;
  for (size_t i = 0; i < std::min({starts.size(), wanted->size(), ends.size()}); ++i) {
    const model::BucketId bucket(static_cast<int32_t>(i));
    if (!target.buckets.empty() && !contains(target.buckets, bucket.value)) continue;
    model::Offset offset = (*wanted)[i];
    if (to.kind == Position::Kind::kOffset && to.value < 0) offset = std::max(starts[i], ends[i] + to.value);
    if (offset < starts[i] || offset > ends[i]) {
      co_return make_error(ErrorCode::kLogOffsetOutOfRange,
                           "bucket {} of {} has the offsets {} to {}, found {}", bucket, path, starts[i],
                           ends[i], offset);
    }
    offsets[placement->bucket(bucket)] = offset;
  }
  co_return offsets;
}

}  // namespace strom::admin
