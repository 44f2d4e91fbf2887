#include "paimon/manifest.h"

#include <algorithm>
#include <set>

#include "avro/file.h"
#include "paimon/avro_types.h"

namespace strom::paimon {
namespace {

constexpr int kManifestVersion = 2;
constexpr size_t kMaxManifestRecordBytes = size_t{256} << 20;
constexpr size_t kMaxManifestRecords = 1'000'000;

Json statistics_schema(const std::string& name) {
  return avro_record(name, {{"_MIN_VALUES", "bytes"},
                            {"_MAX_VALUES", "bytes"},
                            {"_NULL_COUNTS", avro_optional(avro_array(avro_optional("long")))}});
}

Json manifest_schema() {
  const Json file =
      avro_record("record__FILE",
                  {{"_FILE_NAME", "string"},
                   {"_FILE_SIZE", "long"},
                   {"_ROW_COUNT", "long"},
                   {"_MIN_KEY", "bytes"},
                   {"_MAX_KEY", "bytes"},
                   {"_KEY_STATS", statistics_schema("record__FILE__KEY_STATS")},
                   {"_VALUE_STATS", statistics_schema("record__FILE__VALUE_STATS")},
                   {"_MIN_SEQUENCE_NUMBER", "long"},
                   {"_MAX_SEQUENCE_NUMBER", "long"},
                   {"_SCHEMA_ID", "long"},
                   {"_LEVEL", "int"},
                   {"_EXTRA_FILES", avro_array("string")},
                   {"_CREATION_TIME", avro_optional({{"type", "long"}, {"logicalType", "timestamp-millis"}})},
                   {"_DELETE_ROW_COUNT", avro_optional("long")},
                   {"_EMBEDDED_FILE_INDEX", avro_optional("bytes")},
                   {"_FILE_SOURCE", avro_optional("int")},
                   {"_VALUE_STATS_COLS", avro_optional(avro_array("string"))},
                   {"_EXTERNAL_PATH", avro_optional("string")},
                   {"_FIRST_ROW_ID", avro_optional("long")},
                   {"_WRITE_COLS", avro_optional(avro_array("string"))}});
  return avro_record("record", {{"_VERSION", "int"},
                                {"_KIND", "int"},
                                {"_PARTITION", "bytes"},
                                {"_BUCKET", "int"},
                                {"_TOTAL_BUCKETS", "int"},
                                {"_FILE", file}});
}

Json manifest_list_schema() {
  return avro_record("record", {{"_VERSION", "int"},
                                {"_FILE_NAME", "string"},
                                {"_FILE_SIZE", "long"},
                                {"_NUM_ADDED_FILES", "long"},
                                {"_NUM_DELETED_FILES", "long"},
                                {"_PARTITION_STATS", statistics_schema("record__PARTITION_STATS")},
                                {"_SCHEMA_ID", "long"},
                                {"_MIN_BUCKET", avro_optional("int")},
                                {"_MAX_BUCKET", avro_optional("int")},
                                {"_MIN_LEVEL", avro_optional("int")},
                                {"_MAX_LEVEL", avro_optional("int")}});
}

Json statistics_record(const Statistics& statistics) {
  Json counts = Json::array();
  for (const std::optional<int64_t>& count : statistics.null_counts) counts.push_back(json_or_null(count));
  return {{"_MIN_VALUES", Json::binary(statistics.min)},
          {"_MAX_VALUES", Json::binary(statistics.max)},
          {"_NULL_COUNTS", std::move(counts)}};
}

Statistics parse_statistics(const json::Object& record) {
  Statistics statistics{.min = record.bytes("_MIN_VALUES"), .max = record.bytes("_MAX_VALUES")};
  for (const Json& count : record.array("_NULL_COUNTS"))
    statistics.null_counts.push_back(count.is_number_integer() ? std::optional(count.get<int64_t>())
                                                               : std::nullopt);
  return statistics;
}

Json entry_record(const ManifestEntry& entry) {
  const DataFile& file = *entry.file;
  Json record = file.other;
  record["_FILE_NAME"] = file.name;
  record["_FILE_SIZE"] = file.bytes;
  record["_ROW_COUNT"] = file.rows;
  record["_MIN_KEY"] = Json::binary(file.min_key);
  record["_MAX_KEY"] = Json::binary(file.max_key);
  record["_KEY_STATS"] = statistics_record(file.key_statistics);
  record["_VALUE_STATS"] = statistics_record(file.value_statistics);
  record["_VALUE_STATS_COLS"] = json_or_null(file.statistics_columns);
  record["_MIN_SEQUENCE_NUMBER"] = file.min_sequence;
  record["_MAX_SEQUENCE_NUMBER"] = file.max_sequence;
  record["_SCHEMA_ID"] = file.schema_id;
  record["_LEVEL"] = file.level;
  record["_EXTRA_FILES"] = file.extra_files;
  record["_CREATION_TIME"] = json_or_null(file.created_ms);
  record["_DELETE_ROW_COUNT"] = json_or_null(file.deleted_rows);
  record["_FILE_SOURCE"] = json_or_null(file.source);
  return {{"_VERSION", kManifestVersion},
          {"_KIND", entry.added ? 0 : 1},
          {"_PARTITION", Json::binary(file.location.partition)},
          {"_BUCKET", file.location.bucket},
          {"_TOTAL_BUCKETS", file.total_buckets},
          {"_FILE", std::move(record)}};
}

ManifestEntry parse_entry(const json::Object& entry) {
  const json::Object record = entry.object("_FILE");
  DataFile file{.location = {entry.bytes("_PARTITION"), entry.int32("_BUCKET", kIndexes)},
                .total_buckets = entry.int32("_TOTAL_BUCKETS", {-1, kIndexes.max}),
                .name = file_name_in(record, "_FILE_NAME"),
                .bytes = record.int64("_FILE_SIZE", kCounts),
                .rows = record.int64("_ROW_COUNT", kCounts),
                .min_key = record.bytes("_MIN_KEY"),
                .max_key = record.bytes("_MAX_KEY"),
                .key_statistics = parse_statistics(record.object("_KEY_STATS")),
                .value_statistics = parse_statistics(record.object("_VALUE_STATS")),
                .min_sequence = record.int64("_MIN_SEQUENCE_NUMBER", kNumbers),
                .max_sequence = record.int64("_MAX_SEQUENCE_NUMBER", kNumbers),
                .schema_id = record.int64("_SCHEMA_ID", kIds),
                .level = record.int32("_LEVEL", kIndexes),
                .extra_files = record.texts("_EXTRA_FILES"),
                .created_ms = record.optional_int64("_CREATION_TIME", kNumbers),
                .deleted_rows = record.optional_int64("_DELETE_ROW_COUNT", kNumbers),
                .source = record.optional_int64("_FILE_SOURCE", kNumbers)};
  if (record.has("_VALUE_STATS_COLS")) file.statistics_columns = record.texts("_VALUE_STATS_COLS");
  if (!std::ranges::all_of(file.extra_files, is_file_name))
    record.reject("_EXTRA_FILES", "expected file names");
  for (const char* name : {"_EMBEDDED_FILE_INDEX", "_EXTERNAL_PATH", "_FIRST_ROW_ID", "_WRITE_COLS"}) {
    if (record.has(name)) file.other[name] = record[name];
  }
  return {entry.int64("_KIND", {0, 1}) == 0, std::make_shared<const DataFile>(std::move(file))};
}

template <class T, class Parse>
Result<std::vector<T>> parse_records(ByteView bytes, Parse parse) {
  std::vector<T> records;
  const auto visit = [&](Json&& json) -> Status {
    if (records.size() == kMaxManifestRecords)
      return make_error(ErrorCode::kCorruptRecord, "the file has more than {} entries", kMaxManifestRecords);
    Status status;
    const json::Object record(json, status);
    record.int64("_VERSION", {kManifestVersion, kManifestVersion});
    records.push_back(parse(record, json));
    return status;
  };
  STROM_TRY(avro::visit_avro(bytes, visit, kMaxManifestRecordBytes));
  return records;
}

// Java orders bytes as signed, and floats differently from SQL, so those get no bounds.
Result<Statistics> partition_statistics(std::span<const ManifestEntry> entries, const model::DataType& type) {
  Values min(type.fields.size());
  Values max(type.fields.size());
  Statistics statistics{.null_counts = std::vector<std::optional<int64_t>>(type.fields.size(), 0)};
  for (const ManifestEntry& entry : entries) {
    const Values values = STROM_TRY(decode_binary_row(type, entry.file->location.partition));
    for (size_t i = 0; i < values.size(); ++i) {
      const format::Value& value = values[i];
      if (value.is_null()) ++*statistics.null_counts[i];
      if (value.is_null() || value.is<Buffer>() || value.is<float>() || value.is<double>()) continue;
      if (min[i].is_null() || compare_values(value, min[i]) < 0) min[i] = value;
      if (max[i].is_null() || compare_values(value, max[i]) > 0) max[i] = value;
    }
  }
  statistics.min = STROM_TRY(encode_binary_row(type, min));
  statistics.max = STROM_TRY(encode_binary_row(type, max));
  return statistics;
}

}  // namespace

DataFiles files_except(DataFiles files, const DataFiles& others) {
  std::set<std::pair<std::string_view, int32_t>> ids;
  for (const DataFilePtr& file : others) ids.emplace(file->name, file->level);
  std::erase_if(files, [&](const DataFilePtr& file) { return ids.contains({file->name, file->level}); });
  return files;
}

Result<ManifestEntries> parse_manifest(ByteView bytes) {
  return parse_records<ManifestEntry>(
      bytes, [](const json::Object& record, const Json&) { return parse_entry(record); });
}

Result<Buffer> serialize_manifest(std::span<const ManifestEntry> entries) {
  avro::AvroFile file{.schema = manifest_schema()};
  for (const ManifestEntry& entry : entries) file.records.push_back(entry_record(entry));
  return avro::write_avro(file, avro::AvroCodec::kZstandard);
}

Result<Manifest> describe_manifest(const std::string& name, int64_t bytes,
                                   std::span<const ManifestEntry> entries,
                                   const model::DataType& partition_type) {
  Manifest manifest{.name = name, .bytes = bytes};
  std::set<int32_t> buckets;
  std::set<int32_t> levels;
  int64_t schema_id = 0;
  for (const ManifestEntry& entry : entries) {
    ++(entry.added ? manifest.added : manifest.deleted);
    buckets.insert(entry.file->location.bucket);
    levels.insert(entry.file->level);
    schema_id = std::max(schema_id, entry.file->schema_id);
  }
  const Statistics partitions = STROM_TRY(partition_statistics(entries, partition_type));
  manifest.stored = {{"_VERSION", kManifestVersion},
                     {"_FILE_NAME", name},
                     {"_FILE_SIZE", bytes},
                     {"_NUM_ADDED_FILES", manifest.added},
                     {"_NUM_DELETED_FILES", manifest.deleted},
                     {"_PARTITION_STATS", statistics_record(partitions)},
                     {"_SCHEMA_ID", schema_id},
                     {"_MIN_BUCKET", *buckets.begin()},
                     {"_MAX_BUCKET", *buckets.rbegin()},
                     {"_MIN_LEVEL", *levels.begin()},
                     {"_MAX_LEVEL", *levels.rbegin()}};
  return manifest;
}

Result<Statistics> partition_bounds(const Manifest& manifest) {
  Status status;
  Statistics bounds = parse_statistics(json::Object(manifest.stored, status).object("_PARTITION_STATS"));
  STROM_TRY(std::move(status));
  return bounds;
}

Result<Manifests> parse_manifest_list(ByteView bytes) {
  return parse_records<Manifest>(bytes, [](const json::Object& record, const Json& json) {
    return Manifest{.name = file_name_in(record, "_FILE_NAME"),
                    .bytes = record.int64("_FILE_SIZE", kCounts),
                    .added = record.int64("_NUM_ADDED_FILES", kCounts),
                    .deleted = record.int64("_NUM_DELETED_FILES", kCounts),
                    .stored = json};
  });
}

Result<Buffer> serialize_manifest_list(const Manifests& manifests) {
  avro::AvroFile file{.schema = manifest_list_schema()};
  for (const Manifest& manifest : manifests) file.records.push_back(manifest.stored);
  return avro::write_avro(file, avro::AvroCodec::kZstandard);
}

}  // namespace strom::paimon
