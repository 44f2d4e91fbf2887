#include "model/kv_snapshot.h"

#include <nlohmann/json.hpp>

#include "base/crc32c.h"
#include "model/json.h"
#include "model/remote_paths.h"
#include "model/table_options.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kCorruptRecord;

Json json_of(const std::vector<KvSnapshotFile>& files) {
  Json array = Json::array();
  for (const KvSnapshotFile& file : files) {
    Json handle = {{"path", file.path}, {"size", file.size}};
    if (file.crc32c) handle["crc32c"] = *file.crc32c;
    array.push_back({{"kv_file_handle", std::move(handle)}, {"local_path", file.local_name}});
  }
  return array;
}

Json json_of(const std::vector<KvSnapshotIds>& ids) {
  Json array = Json::array();
  for (const KvSnapshotIds& range : ids)
    array.push_back({{"column_id", range.column_id}, {"start", range.start}, {"end", range.end}});
  return array;
}

// Files are made with this name in a directory of the caller's: it must not lead out of it.
Status check_local_name(const std::string& name) {
  const bool is_name = !name.empty() && name != "." && name != ".." &&
                       name.find_first_of(std::string_view("/\0", 2)) == std::string::npos;
  if (is_name) return {};
  return make_error(kCode, "snapshot: invalid file name '{}'", name);
}

Result<uint64_t> size_from(const JsonObject& object, std::string_view name) {
  const int64_t size = STROM_TRY(object.int64(name));
  if (size < 0) return make_error(kCode, "snapshot: invalid '{}': {}", name, size);
  return static_cast<uint64_t>(size);
}

Result<KvSnapshotFile> file_from(const Json& json) {
  const JsonObject object(json, kCode, "snapshot file");
  const JsonObject handle(*STROM_TRY(object.get("kv_file_handle")), kCode, "snapshot file handle");
  KvSnapshotFile file{.path = STROM_TRY(handle.text("path")),
                      .size = STROM_TRY(size_from(handle, "size")),
                      .local_name = STROM_TRY(object.text("local_path"))};
  STROM_TRY(check_local_name(file.local_name));
  if (auto sum = STROM_TRY(handle.optional_int64("crc32c"))) file.crc32c = static_cast<uint32_t>(*sum);
  return file;
}

Result<const Json*> array_of(const JsonObject& object, std::string_view name) {
  const Json* array = STROM_TRY(object.get(name));
  if (!array->is_array()) return make_error(kCode, "snapshot: expected '{}' to be an array", name);
  return array;
}

Result<std::vector<KvSnapshotFile>> files_from(const JsonObject& handles, std::string_view name) {
  std::vector<KvSnapshotFile> files;
  for (const Json& item : *STROM_TRY(array_of(handles, name))) files.push_back(STROM_TRY(file_from(item)));
  return files;
}

Result<std::vector<KvSnapshotIds>> ids_from(const JsonObject& document) {
  std::vector<KvSnapshotIds> ids;
  if (document.find("auto_inc_id_range") == nullptr) return ids;
  for (const Json& item : *STROM_TRY(array_of(document, "auto_inc_id_range"))) {
    const JsonObject range(item, kCode, "snapshot auto-increment range");
    ids.push_back({STROM_TRY(range.int32("column_id")), STROM_TRY(range.int64("start")),
                   STROM_TRY(range.int64("end"))});
  }
  return ids;
}

Result<TableBucket> bucket_from(const JsonObject& document) {
  TableBucket bucket{TableId(STROM_TRY(document.int64("table_id"))), std::nullopt,
                     BucketId(STROM_TRY(document.int32("bucket_id")))};
  if (auto partition = STROM_TRY(document.optional_int64("partition_id")))
    bucket.partition = PartitionId(*partition);
  return bucket;
}

// The last member; it covers the text before it.
constexpr std::string_view kDocumentChecksum = R"(,"document_crc32c":)";

Status check_document_checksum(const JsonObject& document, std::string_view text) {
  const auto expected = STROM_TRY(document.optional_int64("document_crc32c"));
  if (!expected) return {};
  const int64_t found = crc32c(as_bytes(text.substr(0, text.rfind(kDocumentChecksum))));
  if (found == *expected) return {};
  return make_error(kCode,
                    "snapshot: the checksum of the document is {}, expected {}; if it was edited on purpose, "
                    "remove 'document_crc32c'",
                    found, *expected);
}

}  // namespace

std::vector<KvSnapshotFile> KvSnapshot::files() const {
  std::vector<KvSnapshotFile> all = shared;
  all.insert(all.end(), exclusive.begin(), exclusive.end());
  return all;
}

std::string KvSnapshot::to_checksummed_json() const {
  std::string text = to_json();
  text.pop_back();  // the closing brace
  return fmt::format("{}{}{}}}", text, kDocumentChecksum, crc32c(as_bytes(text)));
}

uint64_t KvSnapshot::total_bytes() const {
  uint64_t sum = 0;
  for (const KvSnapshotFile& file : shared) sum += file.size;
  for (const KvSnapshotFile& file : exclusive) sum += file.size;
  return sum;
}

std::string KvSnapshot::document() const {
  return location + "/" + std::string(remote_paths::kSnapshotDocument);
}

std::string KvSnapshot::to_json() const {
  Json json = {{"version", 1}, {"table_id", bucket.table.value}};
  if (bucket.partition) json["partition_id"] = bucket.partition->value;
  json["bucket_id"] = bucket.bucket.value;
  json["snapshot_id"] = id;
  json["snapshot_location"] = location;
  json["kv_snapshot_handle"] = {{"shared_file_handles", json_of(shared)},
                                {"private_file_handles", json_of(exclusive)},
                                {"snapshot_incremental_size", incremental_bytes}};
  json["log_offset"] = log_offset.value;
  if (row_count) json["row_count"] = *row_count;
  if (!ids.empty()) json["auto_inc_id_range"] = json_of(ids);
  if (widened_to > SchemaId(1)) json["widened_to"] = widened_to.value;
  if (purged != kNoTimestamp) json["purged"] = purged.value;
  if (tagged_values) json["value_layout"] = kTaggedValueLayout;
  if (last_commit_time) json["last_commit_time"] = last_commit_time->value;
  return dump_json(json);
}

Result<KvSnapshot> KvSnapshot::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, kCode));
  const JsonObject document(json, kCode, "snapshot");
  STROM_TRY(check_document_checksum(document, text));
  const JsonObject handles(*STROM_TRY(document.get("kv_snapshot_handle")), kCode, "snapshot handle");
  KvSnapshot snapshot{.bucket = STROM_TRY(bucket_from(document)),
                      .id = STROM_TRY(document.int64("snapshot_id")),
                      .location = STROM_TRY(document.text("snapshot_location")),
                      .shared = STROM_TRY(files_from(handles, "shared_file_handles")),
                      .exclusive = STROM_TRY(files_from(handles, "private_file_handles")),
                      .incremental_bytes = STROM_TRY(size_from(handles, "snapshot_incremental_size")),
                      .log_offset = Offset(STROM_TRY(document.int64("log_offset"))),
                      .row_count = STROM_TRY(document.optional_int64("row_count")),
                      .ids = STROM_TRY(ids_from(document))};
  if (document.find("purged") != nullptr) snapshot.purged = Timestamp(STROM_TRY(document.int64("purged")));
  if (document.find("widened_to") != nullptr)
    snapshot.widened_to = SchemaId(STROM_TRY(document.int32("widened_to")));
  if (snapshot.widened_to < SchemaId(1))
    return make_error(kCode, "snapshot: invalid 'widened_to': {}", snapshot.widened_to);
  snapshot.tagged_values = STROM_TRY(document.optional_int64("value_layout")) == kTaggedValueLayout;
  if (const auto time = STROM_TRY(document.optional_int64("last_commit_time")))
    snapshot.last_commit_time = Timestamp(*time);
  return snapshot;
}

}  // namespace strom::model
