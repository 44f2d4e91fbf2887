#include "replica/log_record.h"

#include <algorithm>
#include <array>

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "log/log.h"
#include "model/json.h"

namespace strom::replica {

using model::Offset;

namespace {

using RecordRow = std::array<int64_t, 14>;
// Earlier releases did not write the leader epoch, which follows these.
constexpr size_t kRequiredRecordFields = 12;

RecordRow row_of(const model::TableBucket& bucket, const LogRecord& record) {
  return {bucket.table.value,
          bucket.partition ? bucket.partition->value : -1,
          bucket.bucket.value,
          record.committed.value,
          record.durable.value,
          record.start.value,
          record.first_segment_time.value,
          record.closed_end.value,
          record.closed_bytes,
          record.stamp.value,
          record.sealed ? 1 : 0,
          record.stale ? 1 : 0,
          record.served_in.value,
          record.doubtful_end.value};
}

std::optional<std::pair<model::TableBucket, LogRecord>> parse_record_row(const model::Json& json) {
  RecordRow row{};
  if (!json.is_array() || json.size() < kRequiredRecordFields) return std::nullopt;
  row[kRequiredRecordFields] = LogRecord::kUnrecordedEpoch.value;
  for (size_t i = 0; i < std::min(row.size(), json.size()); ++i) {
    if (!json[i].is_number_integer()) return std::nullopt;
    row[i] = json[i].get<int64_t>();
    const int64_t lowest = i < kRequiredRecordFields ? -1 : LogRecord::kUnrecordedEpoch.value;
    if (row[i] < lowest || row[i] == INT64_MAX) return std::nullopt;
  }
  if (row[0] < 0 || row[2] < 0 || row[2] > INT32_MAX || row[12] > INT32_MAX) return std::nullopt;
  model::TableBucket bucket{model::TableId(row[0]), std::nullopt,
                            model::BucketId(static_cast<int32_t>(row[2]))};
  if (row[1] >= 0) bucket.partition = model::PartitionId(row[1]);
  return std::pair(bucket, LogRecord{.committed = Offset(row[3]),
                                     .durable = Offset(row[4]),
                                     .start = Offset(row[5]),
                                     .first_segment_time = model::Timestamp(row[6]),
                                     .closed_end = Offset(row[7]),
                                     .closed_bytes = row[8],
                                     .stamp = model::Incarnation(row[9]),
                                     .sealed = row[10] != 0,
                                     .stale = row[11] != 0,
                                     .served_in = model::LeaderEpoch(static_cast<int32_t>(row[12])),
                                     .doubtful_end = Offset(row[13])});
}

}  // namespace

LogRecord describe_log(std::span<const log::SegmentInfo> segments, Offset committed, Offset durable) {
  STROM_CHECK(!segments.empty() && committed <= segments.back().end_offset,
              "INV-1: the high watermark {} is past the end of the log", committed);
  LogRecord record{.committed = committed,
                   .durable = std::min(committed, durable),
                   .start = segments.front().base_offset,
                   .first_segment_time = segments.front().max_timestamp,
                   .closed_end = segments.front().base_offset};
  for (const log::SegmentInfo& segment : segments) {
    if (segment.active || segment.end_offset > record.durable) break;
    record.closed_end = segment.end_offset;
    record.closed_bytes += static_cast<int64_t>(segment.bytes);
  }
  return record;
}

std::optional<std::string> find_shortfall(const LogRecord& record, std::span<const log::SegmentInfo> segments,
                                          model::Timestamp expired_before) {
  const Offset start = segments.front().base_offset;
  const Offset end = segments.back().end_offset;
  if (end < record.committed) return fmt::format("it ends at offset {}, expected {}", end, record.committed);
  if (start > record.start) {
    const bool may_have_expired =
        record.first_segment_time == model::kNoTimestamp || record.first_segment_time < expired_before;
    if (may_have_expired && !record.sealed) return std::nullopt;
    return fmt::format("it starts at offset {}, expected {}", start, record.start);
  }
  int64_t bytes = 0;
  for (const log::SegmentInfo& segment : segments) {
    if (segment.base_offset >= record.start && segment.base_offset < record.closed_end)
      bytes += static_cast<int64_t>(segment.bytes);
  }
  if (bytes >= record.closed_bytes) return std::nullopt;
  return fmt::format("its segments between offsets {} and {} have {} bytes, expected {}", record.start,
                     record.closed_end, bytes, record.closed_bytes);
}

std::string InventoryPage::to_json() const {
  std::string rows;
  for (const auto& [bucket, record] : records) {
    const RecordRow row = row_of(bucket, record);
    fmt::format_to(std::back_inserter(rows), "{}[{}]", rows.empty() ? "" : ",",
                   fmt::join(row.begin(), row.end() - (row.back() == 0 ? 1 : 0), ","));
  }
  const std::string changes = isr_changes > 0 ? fmt::format(R"(,"isr_changes":{})", isr_changes) : "";
  return fmt::format(R"({{"version":1,"logs":[{}]{}}})", rows, changes);
}

Result<InventoryPage> InventoryPage::parse_json(std::string_view json) {
  constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;
  const model::Json document = STROM_TRY(model::parse_json_object(json, kCode));
  const model::JsonObject object(document, kCode, "inventory node");
  const model::Json& logs = *STROM_TRY(object.get("logs"));
  if (!logs.is_array()) return make_error(kCode, "inventory node: expected an array 'logs'");
  InventoryPage page;
  page.isr_changes = std::max<int64_t>(STROM_TRY(object.optional_int64("isr_changes")).value_or(0), 0);
  for (const model::Json& row : logs) {
    const auto entry = parse_record_row(row);
    if (!entry) {
      return make_error(kCode, "inventory node: entry {} is invalid; expected {} integers",
                        page.records.size(), kRequiredRecordFields);
    }
    page.records.insert(*entry);
  }
  return page;
}

}  // namespace strom::replica
