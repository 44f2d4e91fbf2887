#include "model/remote_log.h"

#include <algorithm>
#include <tuple>

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kBadManifest = ErrorCode::kCorruptRecord;

Json remote_segment_to_json(const RemoteSegment& segment) {
  Json json{
      {"segment_id", segment.id}, {"start_offset", segment.start.value}, {"end_offset", segment.end.value}};
  if (segment.logical_start != segment.start) json["logical_start_offset"] = segment.logical_start.value;
  if (segment.logical_end != segment.end) json["logical_end_offset"] = segment.logical_end.value;
  json["max_timestamp"] = segment.max_timestamp.value;
  json["size_in_bytes"] = segment.bytes;
  if (segment.min_schema) json["min_schema_id"] = segment.min_schema->value;
  return json;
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
  copied_end = std::max(copied_end, segment.logical_end);
  segments.push_back(std::move(segment));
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
