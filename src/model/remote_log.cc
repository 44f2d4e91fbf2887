#include "model/remote_log.h"

#include <algorithm>
#include <tuple>

#include <nlohmann/json.hpp>

#include "base/check.h"
#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kBadManifest = ErrorCode::kCorruptRecord;
constexpr int64_t kMaxGeneration = int64_t{1} << 62;  // A higher one counts as absent, so none overflows.

Json remote_segment_to_json(const RemoteSegment& segment) {
  Json json{
      {"segment_id", segment.id}, {"start_offset", segment.start.value}, {"end_offset", segment.end.value}};
  if (segment.logical_start != segment.start) json["logical_start_offset"] = segment.logical_start.value;
  if (segment.logical_end != segment.end) json["logical_end_offset"] = segment.logical_end.value;
  json["max_timestamp"] = segment.max_timestamp.value;
  json["size_in_bytes"] = segment.bytes;
  if (segment.min_schema) json["min_schema_id"] = segment.min_schema->value;
  if (segment.max_record_time) json["max_record_time"] = segment.max_record_time->value;
  if (segment.compacted) {
    Json& compacted = json["compacted"] = Json::object();
    if (segment.compacted->records) compacted["records"] = *segment.compacted->records;
    if (segment.compacted->oldest_tombstone != kNoTimestamp)
      compacted["oldest_tombstone"] = segment.compacted->oldest_tombstone.value;
  }
  if (const SegmentTransactions& summary = segment.transactions; summary != SegmentTransactions()) {
    Json& transactions = json["transactions"] = Json::object();
    if (summary.lowest_aborted != SegmentTransactions::kNone)
      transactions["lowest_aborted"] = summary.lowest_aborted.value;
    if (summary.oldest_open != SegmentTransactions::kNone)
      transactions["oldest_open"] = summary.oldest_open.value;
    if (summary.is_unknown) transactions["unknown"] = true;
  }
  return json;
}

Result<SegmentTransactions> parse_segment_transactions(const Json& json, Offset end) {
  const JsonObject object(json, kBadManifest, "transactions of a segment");
  STROM_TRY(object.check());
  const auto offset = [&](std::string_view name) -> Result<Offset> {
    const auto value = STROM_TRY(object.optional_int64(name));
    if (!value) return SegmentTransactions::kNone;
    if (*value >= 0 && *value < end.value) return Offset(*value);
    return make_error(kBadManifest, "a segment has '{}' {}; expected 0 to {}", name, *value, end - 1);
  };
  SegmentTransactions summary;
  summary.lowest_aborted = STROM_TRY(offset("lowest_aborted"));
  summary.oldest_open = STROM_TRY(offset("oldest_open"));
  summary.is_unknown = STROM_TRY(object.boolean_or("unknown", false));
  return summary;
}

Result<CompactedSegment> parse_compacted_segment(const Json& json, int64_t offsets) {
  const JsonObject object(json, kBadManifest, "compacted segment");
  STROM_TRY(object.check());
  const auto records = STROM_TRY(object.optional_int64("records"));
  const Timestamp tombstone(
      STROM_TRY(object.optional_int64("oldest_tombstone")).value_or(kNoTimestamp.value));
  if (records.value_or(0) >= 0 && records.value_or(0) <= offsets && tombstone >= kNoTimestamp)
    return CompactedSegment{records, tombstone};
  return make_error(
      kBadManifest,
      "a compacted segment has {} records and tombstone time {}; expected 0 to {} records and a "
      "time that is not negative",
      records.value_or(0), tombstone, offsets);
}

Result<RemoteSegment> parse_remote_segment(const Json& json) {
  const JsonObject object(json, kBadManifest, "remote log segment");
  STROM_TRY(object.check());
  RemoteSegment segment;
  segment.id = STROM_TRY(object.text("segment_id"));
  // The ID becomes part of a path that is deleted when the segment expires.
  if (const auto reason = invalid_name_reason(segment.id))
    return make_error(kBadManifest, "invalid remote log segment ID '{}': {}", segment.id, *reason);
  segment.start = Offset(STROM_TRY(object.int64("start_offset")));
  segment.end = Offset(STROM_TRY(object.int64("end_offset")));
  segment.logical_start =
      Offset(STROM_TRY(object.optional_int64("logical_start_offset")).value_or(segment.start.value));
  segment.logical_end =
      Offset(STROM_TRY(object.optional_int64("logical_end_offset")).value_or(segment.end.value));
  segment.max_timestamp = Timestamp(STROM_TRY(object.int64("max_timestamp")));
  const int32_t bytes = STROM_TRY(object.int32("size_in_bytes"));
  if (bytes <= 0 || segment.start < Offset(0) || segment.logical_start < segment.start ||
      segment.logical_end <= segment.logical_start || segment.end < segment.logical_end) {
    return make_error(kBadManifest,
                      "remote log segment {} has {} bytes, offsets [{}, {}) and logical offsets [{}, {}); "
                      "expected a positive size and non-empty, nested ranges",
                      segment.id, bytes, segment.start, segment.end, segment.logical_start,
                      segment.logical_end);
  }
  segment.bytes = static_cast<uint64_t>(bytes);
  if (const auto schema = STROM_TRY(object.optional_int32("min_schema_id")))
    segment.min_schema.emplace(*schema);
  if (const auto time = STROM_TRY(object.optional_int64("max_record_time")))
    segment.max_record_time.emplace(*time);
  if (const Json* compacted = object.find("compacted"))
    segment.compacted = STROM_TRY(parse_compacted_segment(*compacted, segment.end - segment.start));
  if (const Json* transactions = object.find("transactions"))
    segment.transactions = STROM_TRY(parse_segment_transactions(*transactions, segment.end));
  return segment;
}

}  // namespace

uint64_t RemoteLogManifest::bytes() const {
  uint64_t sum = 0;
  for (const RemoteSegment& segment : segments) sum += segment.bytes;
  return sum;
}

const RemoteSegment* RemoteLogManifest::find(Offset offset) const {
  const auto found = std::ranges::upper_bound(segments, offset, {}, &RemoteSegment::logical_end);
  return found != segments.end() && found->logical_start <= offset ? &*found : nullptr;
}

Offset RemoteLogManifest::contiguous_start(Offset offset) const {
  const RemoteSegment* first = find(offset - 1);
  if (first == nullptr) return offset;
  while (first != segments.data() && (first - 1)->logical_end == first->logical_start) --first;
  return first->logical_start;
}

void RemoteLogManifest::append(RemoteSegment segment) {
  segment.logical_start = std::max(segment.logical_start, end());
  if (segment.logical_start >= segment.logical_end) return;
  if (segment.logical_end > copied_end) inline_writers.clear();
  copied_end = std::max(copied_end, segment.logical_end);
  segments.push_back(std::move(segment));
}

void RemoteLogManifest::replace(RemoteSegment segment) {
  const Offset from = segment.logical_start;
  const Offset to = segment.logical_end;
  STROM_CHECK(from < to && contiguous_start(to) <= from,
              "INV-7: bucket {} lacks some of the offsets {} to {}", bucket, from, to - 1);
  auto first = std::ranges::upper_bound(segments, from, {}, &RemoteSegment::logical_end);
  const auto last = std::ranges::upper_bound(segments, to, {}, &RemoteSegment::logical_end);
  if (first->logical_start < from) {
    STROM_CHECK(first != last, "segment {} of bucket {} would be split", first->id, bucket);
    (first++)->logical_end = from;
  }
  if (last != segments.end()) last->logical_start = std::max(last->logical_start, to);
  segments.insert(segments.erase(first, last), std::move(segment));
}

Offset RemoteLogManifest::base_end() const {
  for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment) {
    if (segment->compacted) return segment->logical_end;
  }
  return Offset(0);
}

int64_t RemoteLogManifest::removed_records(Offset from) const {
  int64_t removed = 0;
  for (const RemoteSegment& segment : segments) {
    const auto records = segment.compacted_records();
    if (records && segment.start >= from) removed += segment.end - segment.start - *records;
  }
  return removed;
}

std::string RemoteLogManifest::to_json() const {
  Json json{{"version", 1}, {"database", path.path.database}, {"table", path.path.table}};
  if (path.partition) json["partition_name"] = *path.partition;
  json["table_id"] = bucket.table.value;
  if (bucket.partition) json["partition_id"] = bucket.partition->value;
  json["bucket_id"] = bucket.bucket.value;
  if (copied_end != end()) json["highest_copied_end_offset"] = copied_end.value;
  Json list = Json::array();
  for (const RemoteSegment& segment : segments) list.push_back(remote_segment_to_json(segment));
  json["remote_log_segments"] = std::move(list);
  if (!writers.empty()) json["strom_writers"] = writers;
  if (!inline_writers.empty()) json["strom_inline_writers"] = inline_writers;
  if (generation > 0) json["strom_generation"] = generation;
  return dump_json(json);
}

Result<RemoteLogManifest> RemoteLogManifest::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, kBadManifest));
  const JsonObject object(json, kBadManifest, "remote log manifest");
  if (const int32_t version = STROM_TRY(object.int32("version")); version != 1)
    return make_error(kBadManifest, "remote log manifest has version {}, expected 1", version);
  RemoteLogManifest manifest;
  manifest.path.path.database = STROM_TRY(object.text("database"));
  manifest.path.path.table = STROM_TRY(object.text("table"));
  manifest.path.partition = STROM_TRY(object.optional_text("partition_name"));
  manifest.bucket.table = TableId(STROM_TRY(object.int64("table_id")));
  if (const auto id = STROM_TRY(object.optional_int64("partition_id")))
    manifest.bucket.partition.emplace(*id);
  manifest.bucket.bucket = BucketId(STROM_TRY(object.int32("bucket_id")));
  const Json& list = *STROM_TRY(object.get("remote_log_segments"));
  if (!list.is_array())
    return make_error(kBadManifest, "remote log manifest: expected an array 'remote_log_segments'");
  std::vector<RemoteSegment> segments;
  for (const Json& entry : list) segments.push_back(STROM_TRY(parse_remote_segment(entry)));
  // Of those with the same start, the longest comes first.
  std::ranges::sort(segments, {}, [](const RemoteSegment& segment) {
    return std::tuple(segment.logical_start.value, -segment.logical_end.value, std::string_view(segment.id));
  });
  for (RemoteSegment& segment : segments) manifest.append(std::move(segment));
  const auto copied = STROM_TRY(object.optional_int64("highest_copied_end_offset"));
  manifest.copied_end = std::max(manifest.copied_end, Offset(copied.value_or(kNoEnd.value)));
  manifest.writers = STROM_TRY(object.optional_text("strom_writers")).value_or("");
  manifest.inline_writers = STROM_TRY(object.optional_text("strom_inline_writers")).value_or("");
  manifest.generation = STROM_TRY(object.optional_int64("strom_generation")).value_or(0);
  if (manifest.generation < 0 || manifest.generation > kMaxGeneration) manifest.generation = 0;
  return manifest;
}

std::string RemoteLogNode::to_json() const {
  return dump_json(Json{
      {"version", 1}, {"remote_log_manifest_path", manifest_path}, {"remote_log_end_offset", end.value}});
}

Result<RemoteLogNode> RemoteLogNode::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, ErrorCode::kUnknownServerError));
  const JsonObject object(json, ErrorCode::kUnknownServerError, "remote_logs node");
  RemoteLogNode node;
  node.manifest_path = STROM_TRY(object.text("remote_log_manifest_path"));
  node.end = Offset(STROM_TRY(object.int64("remote_log_end_offset")));
  return node;
}

}  // namespace strom::model
