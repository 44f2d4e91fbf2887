#include "avro/file.h"
#include "base/strings.h"
#include "iceberg/manifest.h"

namespace strom::iceberg {
namespace {

// Sums of row counts and sizes stay far from overflow.
constexpr json::Range kFileCounts{0, int64_t{1} << 44};

const Json& avro_field_type(const Json& record, const char* name) {
  for (const Json& field : Object(record).array("fields")) {
    if (Object(field).text("name") == name) return Object(field).get("type");
  }
  throw_malformed(name, "a field of the Avro schema");
}

Datum datum_from_avro(const Json& value) {
  if (value.is_boolean()) return int64_t{value.get<bool>() ? 1 : 0};
  if (value.is_number_integer()) return value.get<int64_t>();
  if (value.is_number_float()) return value.get<double>();
  if (value.is_string()) return value.get<std::string>();
  if (value.is_binary()) return std::string(value.get_binary().begin(), value.get_binary().end());
  throw_malformed("partition", "primitive values");
}

void read_metrics(const Object& in, ContentFile& file) {
  const auto read_counts = [&](const char* name, std::optional<int64_t> ColumnMetrics::* member) {
    for (const Json& pair : in.array(name))
      file.columns[Object(pair).int32("key")].*member = Object(pair).int64("value");
  };
  const auto read_bounds = [&](const char* name, std::optional<std::string> ColumnMetrics::* member) {
    for (const Json& pair : in.array(name))
      file.columns[Object(pair).int32("key")].*member = Object(pair).text("value");
  };
  read_counts("column_sizes", &ColumnMetrics::bytes);
  read_counts("value_counts", &ColumnMetrics::values);
  read_counts("null_value_counts", &ColumnMetrics::nulls);
  read_counts("nan_value_counts", &ColumnMetrics::nans);
  read_bounds("lower_bounds", &ColumnMetrics::lower);
  read_bounds("upper_bounds", &ColumnMetrics::upper);
}

ContentFile file_from_avro(const Object& in, const std::vector<std::string>& partition_names) {
  ContentFile file{.content = static_cast<Content>(in.optional_int32("content", {0, 2}).value_or(0)),
                   .path = in.text("file_path"),
                   .format = in.text("file_format"),
                   .rows = in.int64("record_count", kFileCounts),
                   .bytes = in.int64("file_size_in_bytes", kFileCounts),
                   .key_metadata = in.optional_text("key_metadata"),
                   .sort_order = in.optional_int32("sort_order_id"),
                   .referenced_file = in.optional_text("referenced_data_file")};
  for (const std::string& name : partition_names) {
    const Json* value = Object(in.get("partition")).find(name);
    file.partition.push_back(value == nullptr ? Datum() : datum_from_avro(*value));
  }
  read_metrics(in, file);
  file.split_offsets = in.int64s("split_offsets");
  file.equality_ids = in.int32s("equality_ids");
  if (file.content == Content::kEqualityDeletes && file.equality_ids.empty())
    throw_malformed("equality_ids", "at least one field ID");
  const ColumnMetrics& paths = file.metrics(kDeletePathId);
  if (file.content != Content::kPositionDeletes) {
    file.referenced_file.reset();
  } else if (!file.referenced_file && paths.lower == paths.upper) {
    file.referenced_file = paths.lower;
  }
  if (file.content == Content::kData) file.first_row_id = in.optional_int64("first_row_id", {0, kMaxRowId});
  if (file.content == Content::kPositionDeletes && to_lower(file.format) == "puffin") {
    if (!file.referenced_file) throw_malformed("referenced_data_file", "the data file of a deletion vector");
    file.deletion_vector = {in.int64("content_offset", kFileCounts),
                            in.int64("content_size_in_bytes", kFileCounts)};
  }
  return file;
}

std::vector<FilePtr> files_from_avro(const avro::AvroFile& avro, const ManifestFile& manifest) {
  std::vector<std::string> partition_names;
  const Object partition_type(avro_field_type(avro_field_type(avro.schema, "data_file"), "partition"));
  for (const Object& field : partition_type.objects("fields")) partition_names.push_back(field.text("name"));
  std::vector<FilePtr> files;
  std::optional<int64_t> next_row_id = manifest.has_deletes ? std::nullopt : manifest.first_row_id;
  for (const Json& record : avro.records) {
    const Object in(record);
    if (static_cast<EntryStatus>(in.int32("status", {0, 2})) == EntryStatus::kDeleted) continue;
    ContentFile file = file_from_avro(Object(in.get("data_file")), partition_names);
    if ((file.content != Content::kData) != manifest.has_deletes)
      throw_malformed("content", "the kind of file that the manifest list announces");
    if (next_row_id && !file.first_row_id) {
      file.first_row_id = next_row_id;
      *next_row_id += file.rows;
      if (*next_row_id > kMaxRowId) throw_malformed("first_row_id", "0 to 2^62");
    }
    file.spec_id = manifest.spec_id;
    file.snapshot = in.optional_int64("snapshot_id").value_or(manifest.snapshot);
    file.sequence = in.optional_int64("sequence_number").value_or(manifest.sequence);
    file.file_sequence = in.optional_int64("file_sequence_number").value_or(manifest.sequence);
    files.push_back(std::make_shared<const ContentFile>(std::move(file)));
  }
  // An Avro file that is cut off between two blocks is still well-formed.
  if (std::ssize(files) != manifest.live_files())
    throw_malformed("entries", fmt::format("{} live files, found {}", manifest.live_files(), files.size()));
  return files;
}

ManifestFile::Counts counts_from_avro(const Object& in, const std::string& status) {
  std::string files = status + "_files_count";
  if (!in.has(files)) files = status + "_data_files_count";  // before Iceberg 1.5
  return {in.int64(files, kFileCounts), in.int64(status + "_rows_count", kFileCounts)};
}

ManifestFile manifest_from_avro(const Object& in) {
  ManifestFile manifest{.path = in.text("manifest_path"),
                        .bytes = in.int64("manifest_length", kFileCounts),
                        .spec_id = in.int32("partition_spec_id"),
                        .has_deletes = in.optional_int32("content").value_or(0) != 0,
                        .sequence = in.optional_int64("sequence_number").value_or(0),
                        .min_sequence = in.optional_int64("min_sequence_number").value_or(0),
                        .snapshot = in.int64("added_snapshot_id"),
                        .added = counts_from_avro(in, "added"),
                        .existing = counts_from_avro(in, "existing"),
                        .deleted = counts_from_avro(in, "deleted"),
                        .key_metadata = in.optional_text("key_metadata"),
                        .first_row_id = in.optional_int64("first_row_id", {0, kMaxRowId})};
  for (const Object& field : in.objects("partitions")) {
    PartitionSummary summary{.contains_null = field.boolean("contains_null"),
                             .lower = field.optional_text("lower_bound"),
                             .upper = field.optional_text("upper_bound")};
    if (field.has("contains_nan")) summary.contains_nan = field.boolean("contains_nan");
    manifest.partitions.push_back(std::move(summary));
  }
  return manifest;
}

}  // namespace

const ColumnMetrics& ContentFile::metrics(int32_t field_id) const {
  static const ColumnMetrics kNone;
  const auto found = columns.find(field_id);
  return found == columns.end() ? kNone : found->second;
}

Result<std::vector<FilePtr>> read_manifest(ByteView bytes, const ManifestFile& manifest) {
  const avro::AvroFile avro = STROM_TRY(avro::read_avro(bytes));
  return guarded("Iceberg manifest", [&] { return files_from_avro(avro, manifest); });
}

Result<std::vector<ManifestFile>> read_manifest_list(ByteView bytes) {
  const avro::AvroFile avro = STROM_TRY(avro::read_avro(bytes));
  return guarded("Iceberg manifest list", [&] {
    std::vector<ManifestFile> manifests;
    manifests.reserve(avro.records.size());
    for (const Json& record : avro.records) manifests.push_back(manifest_from_avro(Object(record)));
    return manifests;
  });
}

}  // namespace strom::iceberg
