#include "avro/file.h"
#include "base/strings.h"
#include "iceberg/manifest.h"

namespace strom::iceberg {
namespace {

// Sums of row counts and sizes stay far from overflow.
constexpr int64_t kMaxFileCount = int64_t{1} << 44;

int64_t count_of(const Members& in, const char* name) {
  const int64_t count = in.int64(name);
  if (count < 0 || count > kMaxFileCount) throw_malformed(name, "a count from 0 to 2^44");
  return count;
}

std::optional<int64_t> checked_row_id(std::optional<int64_t> id) {
  if (id && (*id < 0 || *id > kMaxRowId)) throw_malformed("first_row_id", "0 to 2^62");
  return id;
}

const Json& avro_field_type(const Json& record, const char* name) {
  for (const Json& field : Members(record).array("fields")) {
    if (Members(field).text("name") == name) return Members(field).get("type");
  }
  throw_malformed(name, "a field of the Avro schema");
}

Datum datum_from_avro(const Json& value) {
  if (value.is_boolean()) return int64_t{value.get<bool>() ? 1 : 0};
  if (value.is_number_integer()) return as_int64(value, "partition");
  if (value.is_number_float()) return value.get<double>();
  if (value.is_string()) return value.get<std::string>();
  if (value.is_binary()) return std::string(value.get_binary().begin(), value.get_binary().end());
  throw_malformed("partition", "primitive values");
}

void read_metrics(const Members& in, ContentFile& file) {
  const auto read_counts = [&](const char* name, std::optional<int64_t> ColumnMetrics::* member) {
    for (const Json& pair : in.array(name))
      file.columns[Members(pair).int32("key")].*member = Members(pair).int64("value");
  };
  const auto read_bounds = [&](const char* name, std::optional<std::string> ColumnMetrics::* member) {
    for (const Json& pair : in.array(name))
      file.columns[Members(pair).int32("key")].*member = Members(pair).text("value");
  };
  read_counts("column_sizes", &ColumnMetrics::bytes);
  read_counts("value_counts", &ColumnMetrics::values);
  read_counts("null_value_counts", &ColumnMetrics::nulls);
  read_counts("nan_value_counts", &ColumnMetrics::nans);
  read_bounds("lower_bounds", &ColumnMetrics::lower);
  read_bounds("upper_bounds", &ColumnMetrics::upper);
}

ContentFile file_from_avro(const Members& in, const std::vector<std::string>& partition_names) {
  const int32_t content = in.optional_int32("content").value_or(0);
  if (content < 0 || content > 2) throw_malformed("content", "0, 1 or 2");
  ContentFile file{.content = static_cast<Content>(content),
                   .path = in.text("file_path"),
                   .format = in.text("file_format"),
                   .rows = count_of(in, "record_count"),
                   .bytes = count_of(in, "file_size_in_bytes"),
                   .key_metadata = in.optional_text("key_metadata"),
                   .sort_order = in.optional_int32("sort_order_id"),
                   .referenced_file = in.optional_text("referenced_data_file")};
  for (const std::string& name : partition_names) {
    const Json* value = Members(in.get("partition")).find(name.c_str());
    file.partition.push_back(value == nullptr ? Datum() : datum_from_avro(*value));
  }
  read_metrics(in, file);
  for (const Json& offset : in.array("split_offsets"))
    file.split_offsets.push_back(as_int64(offset, "split_offsets"));
  for (const Json& id : in.array("equality_ids")) file.equality_ids.push_back(as_int32(id, "equality_ids"));
  if (file.content == Content::kEqualityDeletes && file.equality_ids.empty())
    throw_malformed("equality_ids", "at least one field ID");
  const ColumnMetrics& paths = file.metrics(kDeletePathId);
  if (file.content != Content::kPositionDeletes) {
    file.referenced_file.reset();
  } else if (!file.referenced_file && paths.lower == paths.upper) {
    file.referenced_file = paths.lower;
  }
  if (file.content == Content::kData) file.first_row_id = checked_row_id(in.optional_int64("first_row_id"));
  if (file.content == Content::kPositionDeletes && to_lower(file.format) == "puffin") {
    if (!file.referenced_file) throw_malformed("referenced_data_file", "the data file of a deletion vector");
    file.deletion_vector = {count_of(in, "content_offset"), count_of(in, "content_size_in_bytes")};
  }
  return file;
}

std::vector<FilePtr> files_from_avro(const avro::AvroFile& avro, const ManifestFile& manifest) {
  std::vector<std::string> partition_names;
  const Members partition_type(avro_field_type(avro_field_type(avro.schema, "data_file"), "partition"));
  for (const Json& field : partition_type.array("fields"))
    partition_names.push_back(Members(field).text("name"));
  std::vector<FilePtr> files;
  std::optional<int64_t> next_row_id = manifest.has_deletes ? std::nullopt : manifest.first_row_id;
  for (const Json& record : avro.records) {
    const Members in(record);
    const int32_t status = in.int32("status");
    if (status < 0 || status > 2) throw_malformed("status", "0, 1 or 2");
    if (static_cast<EntryStatus>(status) == EntryStatus::kDeleted) continue;
    ContentFile file = file_from_avro(Members(in.get("data_file")), partition_names);
    if ((file.content != Content::kData) != manifest.has_deletes)
      throw_malformed("content", "the kind of file that the manifest list announces");
    if (next_row_id && !file.first_row_id) {
      file.first_row_id = next_row_id;
      next_row_id = checked_row_id(*next_row_id + file.rows);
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

ManifestFile::Counts counts_from_avro(const Members& in, const std::string& status) {
  std::string files = status + "_files_count";
  if (in.find(files.c_str()) == nullptr) files = status + "_data_files_count";  // before Iceberg 1.5
  return {count_of(in, files.c_str()), count_of(in, (status + "_rows_count").c_str())};
}

ManifestFile manifest_from_avro(const Members& in) {
  ManifestFile manifest{.path = in.text("manifest_path"),
                        .bytes = count_of(in, "manifest_length"),
                        .spec_id = in.int32("partition_spec_id"),
                        .has_deletes = in.optional_int32("content").value_or(0) != 0,
                        .sequence = in.optional_int64("sequence_number").value_or(0),
                        .min_sequence = in.optional_int64("min_sequence_number").value_or(0),
                        .snapshot = in.int64("added_snapshot_id"),
                        .added = counts_from_avro(in, "added"),
                        .existing = counts_from_avro(in, "existing"),
                        .deleted = counts_from_avro(in, "deleted"),
                        .key_metadata = in.optional_text("key_metadata"),
                        .first_row_id = checked_row_id(in.optional_int64("first_row_id"))};
  for (const Json& json : in.array("partitions")) {
    const Members field(json);
    PartitionSummary summary{.contains_null = field.boolean("contains_null"),
                             .lower = field.optional_text("lower_bound"),
                             .upper = field.optional_text("upper_bound")};
    if (field.find("contains_nan") != nullptr) summary.contains_nan = field.boolean("contains_nan");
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
    for (const Json& record : avro.records) manifests.push_back(manifest_from_avro(Members(record)));
    return manifests;
  });
}

}  // namespace strom::iceberg
