#include <algorithm>

#include "avro/file.h"
#include "iceberg/manifest.h"
#include "iceberg/manifest_schema.h"

namespace strom::iceberg {
namespace {

Json avro_value(const std::optional<std::string>& bytes) {
  return bytes ? Json::binary(Buffer(bytes->begin(), bytes->end())) : Json();
}

Json avro_value(const std::optional<int64_t>& number) { return number ? Json(*number) : Json(); }

Json datum_to_avro(const Datum& datum, const Field& type) {
  if (const auto* number = std::get_if<int64_t>(&datum))
    return type.kind == Kind::kBoolean ? Json(*number != 0) : Json(*number);
  if (const auto* real = std::get_if<double>(&datum)) return *real;
  if (const auto* text = std::get_if<std::string>(&datum))
    return type.kind == Kind::kString ? Json(*text) : avro_value(*text);
  return {};
}

template <class T>
Json metrics_to_avro(const ContentFile& file, std::optional<T> ColumnMetrics::* member) {
  Json pairs;  // null without any
  for (const auto& [id, metrics] : file.columns) {
    if (!(metrics.*member)) continue;
    Json pair = Json::object();
    pair["key"] = id;
    pair["value"] = avro_value(metrics.*member);
    pairs.push_back(std::move(pair));
  }
  return pairs;
}

Json file_to_avro(const ContentFile& file, const Layout& layout) {
  Json record = Json::object();
  record["content"] = static_cast<int>(file.content);
  record["file_path"] = file.path;
  record["file_format"] = file.format;
  Json& partition = record["partition"] = Json::object();
  for (size_t i = 0; i < layout.spec.size(); ++i)
    partition[avro_name(layout.spec[i].name)] = datum_to_avro(file.partition[i], layout.partition_type[i]);
  record["record_count"] = file.rows;
  record["file_size_in_bytes"] = file.bytes;
  record["column_sizes"] = metrics_to_avro(file, &ColumnMetrics::bytes);
  record["value_counts"] = metrics_to_avro(file, &ColumnMetrics::values);
  record["null_value_counts"] = metrics_to_avro(file, &ColumnMetrics::nulls);
  record["nan_value_counts"] = metrics_to_avro(file, &ColumnMetrics::nans);
  record["lower_bounds"] = metrics_to_avro(file, &ColumnMetrics::lower);
  record["upper_bounds"] = metrics_to_avro(file, &ColumnMetrics::upper);
  record["key_metadata"] = avro_value(file.key_metadata);
  if (!file.split_offsets.empty()) record["split_offsets"] = file.split_offsets;
  if (!file.equality_ids.empty()) record["equality_ids"] = file.equality_ids;
  if (file.sort_order) record["sort_order_id"] = *file.sort_order;
  if (file.referenced_file) record["referenced_data_file"] = *file.referenced_file;
  if (file.first_row_id) record["first_row_id"] = *file.first_row_id;
  if (file.deletion_vector) {
    record["content_offset"] = file.deletion_vector->offset;
    record["content_size_in_bytes"] = file.deletion_vector->bytes;
  }
  return record;
}

Json entry_to_avro(const ManifestEntry& entry, const Layout& layout, const Snapshot& snapshot) {
  const ContentFile& file = *entry.file;
  Json record = Json::object();
  record["status"] = static_cast<int>(entry.status);
  record["snapshot_id"] = entry.status == EntryStatus::kExisting ? file.snapshot : snapshot.id;
  // Null is inherited from the manifest list.
  if (file.sequence != kUncommitted) record["sequence_number"] = file.sequence;
  if (file.file_sequence != kUncommitted) record["file_sequence_number"] = file.file_sequence;
  record["data_file"] = file_to_avro(file, layout);
  return record;
}

PartitionSummary summarize(std::span<const ManifestEntry> entries, size_t index, const Field& type) {
  PartitionSummary summary{.contains_nan = false};
  Datum lower;
  Datum upper;
  for (const ManifestEntry& entry : entries) {
    const Datum& value = entry.file->partition[index];
    if (is_null(value)) {
      summary.contains_null = true;
    } else if (is_nan(value)) {
      summary.contains_nan = true;
    } else {
      if (is_null(lower) || is_less(value, lower)) lower = value;
      if (is_null(upper) || is_less(upper, value)) upper = value;
    }
  }
  summary.lower = encode_lower_bound(lower, type, SIZE_MAX);
  summary.upper = encode_upper_bound(upper, type, SIZE_MAX);
  return summary;
}

Json manifest_to_avro(const ManifestFile& manifest) {
  Json record = Json::object();
  record["manifest_path"] = manifest.path;
  record["manifest_length"] = manifest.bytes;
  record["partition_spec_id"] = manifest.spec_id;
  record["content"] = manifest.has_deletes ? 1 : 0;
  record["sequence_number"] = manifest.sequence;
  record["min_sequence_number"] = manifest.min_sequence;
  record["added_snapshot_id"] = manifest.snapshot;
  record["added_files_count"] = manifest.added.files;
  record["existing_files_count"] = manifest.existing.files;
  record["deleted_files_count"] = manifest.deleted.files;
  record["added_rows_count"] = manifest.added.rows;
  record["existing_rows_count"] = manifest.existing.rows;
  record["deleted_rows_count"] = manifest.deleted.rows;
  record["key_metadata"] = avro_value(manifest.key_metadata);
  if (manifest.first_row_id) record["first_row_id"] = *manifest.first_row_id;
  for (const PartitionSummary& summary : manifest.partitions) {
    Json field = Json::object();
    field["contains_null"] = summary.contains_null;
    if (summary.contains_nan) field["contains_nan"] = *summary.contains_nan;
    field["lower_bound"] = avro_value(summary.lower);
    field["upper_bound"] = avro_value(summary.upper);
    record["partitions"].push_back(std::move(field));
  }
  return record;
}

}  // namespace

Result<NewManifest> write_manifest(std::span<const ManifestEntry> entries, const Layout& layout,
                                   const Snapshot& snapshot) {
  ManifestFile manifest{.spec_id = layout.spec_id,
                        .has_deletes = entries.front().file->content != Content::kData,
                        .sequence = snapshot.sequence,
                        .min_sequence = snapshot.sequence,
                        .snapshot = snapshot.id};
  avro::AvroFile avro{.schema = manifest_schema(layout),
                      .metadata = {{"schema", json::print(schema_to_json(layout.schema))},
                                   {"schema-id", std::to_string(layout.schema.id)},
                                   {"partition-spec", json::print(spec_to_json(layout.spec))},
                                   {"partition-spec-id", std::to_string(layout.spec_id)},
                                   {"format-version", std::to_string(layout.format_version)},
                                   {"content", manifest.has_deletes ? "deletes" : "data"}}};
  for (const ManifestEntry& entry : entries) {
    if (entry.file->partition.size() != layout.spec.size()) {
      return make_error(ErrorCode::kCorruptRecord, "{} has {} partition values, expected {}",
                        entry.file->path, entry.file->partition.size(), layout.spec.size());
    }
    if (entry.file->deletion_vector && layout.format_version < 3) {
      return make_error(ErrorCode::kCorruptRecord, "{} is a deletion vector in a table of format version {}",
                        entry.file->path, layout.format_version);
    }
    avro.records.push_back(entry_to_avro(entry, layout, snapshot));
    ManifestFile::Counts* by_status[] = {&manifest.existing, &manifest.added, &manifest.deleted};
    ManifestFile::Counts& counts = *by_status[static_cast<size_t>(entry.status)];
    ++counts.files;
    counts.rows += entry.file->rows;
    if (entry.status != EntryStatus::kDeleted)
      manifest.min_sequence = std::min(manifest.min_sequence, entry.file->sequence);
  }
  for (size_t i = 0; i < layout.spec.size(); ++i)
    manifest.partitions.push_back(summarize(entries, i, layout.partition_type[i]));
  Buffer content = STROM_TRY(avro::write_avro(avro, avro::AvroCodec::kDeflate));
  manifest.bytes = std::ssize(content);
  return NewManifest{std::move(manifest), std::move(content)};
}

Result<Buffer> write_manifest_list(const std::vector<ManifestFile>& manifests, const Snapshot& snapshot) {
  const int32_t version = snapshot.first_row_id ? 3 : 2;
  avro::AvroFile avro{
      .schema = manifest_list_schema(version),
      .metadata = {{"snapshot-id", std::to_string(snapshot.id)},
                   {"parent-snapshot-id", snapshot.parent ? std::to_string(*snapshot.parent) : "null"},
                   {"sequence-number", std::to_string(snapshot.sequence)},
                   {"format-version", std::to_string(version)}}};
  if (snapshot.first_row_id) avro.metadata["first-row-id"] = std::to_string(*snapshot.first_row_id);
  for (const ManifestFile& manifest : manifests) avro.records.push_back(manifest_to_avro(manifest));
  return avro::write_avro(avro, avro::AvroCodec::kDeflate);
}

}  // namespace strom::iceberg
