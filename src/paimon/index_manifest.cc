#include "paimon/index_manifest.h"

#include <algorithm>
#include <set>

#include "avro/file.h"
#include "paimon/avro_types.h"

namespace strom::paimon {
namespace {

constexpr int kIndexManifestVersion = 1;
constexpr const char* kVectorIndexType = "DELETION_VECTORS";
constexpr const char* kRangesField = "_DELETIONS_VECTORS_RANGES";

Json index_manifest_schema() {
  const Json range =
      avro_record(fmt::format("record_{}", kRangesField),
                  {{"f0", "string"}, {"f1", "int"}, {"f2", "int"}, {"_CARDINALITY", avro_optional("long")}});
  return avro_record("record", {{"_VERSION", "int"},
                                {"_KIND", "int"},
                                {"_PARTITION", "bytes"},
                                {"_BUCKET", "int"},
                                {"_INDEX_TYPE", "string"},
                                {"_FILE_NAME", "string"},
                                {"_FILE_SIZE", "long"},
                                {"_ROW_COUNT", "long"},
                                {kRangesField, avro_optional(avro_array(avro_optional(range)))},
                                {"_EXTERNAL_PATH", avro_optional("string")}});
}

IndexFile parse_index_file(const json::Object& record) {
  IndexFile file{.name = file_name_in(record, "_FILE_NAME"), .bytes = record.int64("_FILE_SIZE", kCounts)};
  if (record.has("_EXTERNAL_PATH")) file.external_path = record.text("_EXTERNAL_PATH");
  for (const json::Object& fields : record.objects(kRangesField)) {
    VectorRange range{.data_file = fields.text("f0"),
                      .offset = fields.int32("f1", {1, kIndexes.max}),
                      .length = fields.int32("f2", kIndexes)};
    if (fields.has("_CARDINALITY")) range.cardinality = fields.int64("_CARDINALITY", kCounts);
    file.vectors.push_back(std::move(range));
  }
  return file;
}

Json index_record(const BucketKey& bucket, const IndexFile& file) {
  Json ranges = Json::array();
  for (const VectorRange& range : file.vectors) {
    ranges.push_back({{"f0", range.data_file},
                      {"f1", range.offset},
                      {"f2", range.length},
                      {"_CARDINALITY", json_or_null(range.cardinality)}});
  }
  return {{"_VERSION", kIndexManifestVersion},
          {"_KIND", 0},
          {"_PARTITION", Json::binary(bucket.partition)},
          {"_BUCKET", bucket.bucket},
          {"_INDEX_TYPE", kVectorIndexType},
          {"_FILE_NAME", file.name},
          {"_FILE_SIZE", file.bytes},
          {"_ROW_COUNT", std::ssize(file.vectors)},
          {kRangesField, std::move(ranges)},
          {"_EXTERNAL_PATH", json_or_null(file.external_path)}};
}

Status check_one_vector_per_file(const IndexFiles& files) {
  std::set<std::string_view> names;
  for (const IndexFile& file : files) {
    for (const VectorRange& range : file.vectors) {
      if (!names.insert(range.data_file).second)
        return make_error(ErrorCode::kCorruptRecord, "data file {} has two deletion vectors",
                          range.data_file);
    }
  }
  return {};
}

}  // namespace

const IndexFiles& IndexManifest::files_of(const BucketKey& bucket) const {
  static const IndexFiles kNone;
  const auto found = buckets.find(bucket);
  return found == buckets.end() ? kNone : found->second;
}

Result<IndexManifest> IndexManifest::parse(ByteView bytes) {
  avro::AvroFile avro = STROM_TRY(avro::read_avro(bytes));
  IndexManifest manifest;
  for (const Json& json : avro.records) {
    Status status;
    const json::Object record(json, status);
    record.int64("_VERSION", {kIndexManifestVersion, kIndexManifestVersion});
    record.int64("_KIND", {0, 0});  // The manifest is complete, so it never deletes an entry.
    if (record.text("_INDEX_TYPE") == kVectorIndexType) {
      const BucketKey bucket{record.bytes("_PARTITION"), record.int32("_BUCKET", kIndexes)};
      manifest.buckets[bucket].push_back(parse_index_file(record));
    } else {
      manifest.other_entries.push_back(json);
    }
    STROM_TRY(status);
  }
  for (auto& [bucket, files] : manifest.buckets) {
    // Java reorders the entries in every commit, which must not look like a change.
    std::ranges::sort(files, {}, &IndexFile::name);
    STROM_TRY(check_one_vector_per_file(files));
  }
  if (!manifest.other_entries.empty()) manifest.other_schema = std::move(avro.schema);
  return manifest;
}

Result<Buffer> IndexManifest::serialize() const {
  avro::AvroFile avro{.schema = other_entries.empty() ? index_manifest_schema() : other_schema};
  avro.records = other_entries;
  for (const auto& [bucket, files] : buckets) {
    for (const IndexFile& file : files) avro.records.push_back(index_record(bucket, file));
  }
  return avro::write_avro(avro, avro::AvroCodec::kZstandard);
}

}  // namespace strom::paimon
