#include "iceberg/scan.h"

#include <algorithm>

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/column_view.h"
#include "iceberg/evolution.h"
#include "iceberg/expiry.h"
#include "iceberg/file_reader.h"
#include "iceberg/pruning.h"
#include "lake/missing_file.h"

namespace strom::iceberg {
namespace {

// What the splits of a plan share.
struct ScanSource {
  ScanSource(lake::Store& store, const Layout& layout, Buckets files)
      : schema(layout.schema), reader(store, layout), buckets(std::move(files)) {}

  const Schema schema;
  FileReader reader;
  const Buckets buckets;
};

Result<columnar::BatchStream> open_split(ScanSource& source, const BucketFiles& bucket,
                                         const ContentFile& file, const columnar::SchemaPtr& schema) {
  arrow::FieldVector fields = schema->fields();
  arrow::FieldVector lenient;
  for (auto& field : fields) {
    // Other engines leave the system columns empty.
    lenient.push_back(field->WithNullable(field->nullable() || is_system_column(field->name())));
    const Field* stored = source.schema.find(field->name());
    field = stored == nullptr     ? lenient.back()
            : stored->is_nested() ? file_schema({*stored})->field(0)
                                  : columnar::with_field_id(lenient.back(), stored->id);
  }
  DeletedRows deleted = STROM_TRY(source.reader.deleted_rows(file, bucket));
  auto stream = STROM_TRY(source.reader.read(file, std::move(deleted), arrow::schema(fields)));
  return columnar::BatchStream([stream = std::move(stream), schema,
                                converted = arrow::schema(lenient)]() mutable -> Result<columnar::Batch> {
    columnar::Batch batch = STROM_TRY(stream());
    if (batch == nullptr) return batch;
    batch = STROM_TRY(columnar::conform(batch, converted));
    return arrow::RecordBatch::Make(schema, batch->num_rows(), batch->columns());
  });
}

std::vector<Range> to_ranges(const Layout& layout, const std::vector<columnar::ColumnRange>& ranges) {
  const ProjectionRules rules(layout);
  std::vector<Range> result;
  for (const columnar::ColumnRange& range : ranges) {
    const Field* field = layout.schema.find(range.column);
    if (field != nullptr && !field->is_nested() && rules.has_reliable_metrics(field->id))
      result.push_back({*field, to_datum(range.min, *field), to_upper_datum(range.max, *field)});
  }
  return result;
}

columnar::Split locate(const Partition& partition, const Layout& layout,
                       const model::TableDescriptor& table) {
  columnar::Split split;
  for (size_t i = 0; i < table.partition_keys.size(); ++i)
    split.partition.push_back(to_value(partition[i], table.schema.find(table.partition_keys[i])->type));
  if (const auto* bucket = layout.has_bucket ? std::get_if<int64_t>(&partition.back()) : nullptr)
    split.bucket = static_cast<int32_t>(*bucket);
  return split;
}

}  // namespace

Result<std::vector<columnar::Split>> plan_scan(TableHandle& handle, const model::TableInfo& info,
                                               int64_t snapshot,
                                               const std::vector<columnar::ColumnRange>& ranges) {
  const MetadataPtr metadata = STROM_TRY(handle.reload());
  if (metadata->snapshot(snapshot) == nullptr) return snapshot_not_found(handle, snapshot);
  const model::TableDescriptor table = info.descriptor();
  const Layout layout = STROM_TRY(Layout::of(*metadata, table));
  const auto view = STROM_TRY(columnar::ColumnView::make(info, lake_columns(*metadata)));
  const Pruner pruner(layout, to_ranges(layout, view.usable(ranges)));
  auto buckets = [&]() -> Result<Buckets> {
    std::vector<ManifestFile> manifests = STROM_TRY(handle.manifests(metadata->snapshot(snapshot)));
    std::erase_if(manifests, [&](const ManifestFile& manifest) { return !pruner.may_match(manifest); });
    return handle.buckets(manifests, layout);
  }();
  if (!buckets.ok()) {
    const auto latest = handle.reload();
    return latest.ok() && (*latest)->snapshot(snapshot) == nullptr ? snapshot_not_found(handle, snapshot)
                                                                   : buckets.error();
  }
  const auto source = std::make_shared<ScanSource>(handle.store(), layout, std::move(*buckets));
  std::vector<columnar::Split> splits;
  for (const auto& [key, bucket] : source->buckets) {
    for (const FilePtr& file : bucket.data) {
      // Deletes hide old versions in their own file, so a range on any column is safe.
      if (!pruner.may_match(*file)) continue;
      columnar::Split split = locate(bucket.partition, layout, table);
      split.rows = file->rows;
      split.open = [source, &bucket, file](const columnar::SchemaPtr& schema) {
        return open_split(*source, bucket, *file, schema);
      };
      splits.push_back(std::move(split));
    }
  }
  return view.adapt(std::move(splits));
}

Result<std::vector<columnar::Split>> plan_detached_scan(TableHandle& handle, const model::TableInfo& table,
                                                        const std::string& offsets_file_name) {
  const MetadataPtr metadata = STROM_TRY(handle.reload());
  const auto found = std::ranges::find_if(metadata->snapshots, [&](const auto& entry) {
    return entry.second.is_tiering() && entry.second.tiering().has_offsets_file(offsets_file_name);
  });
  if (found == metadata->snapshots.end()) {
    return make_error(ErrorCode::kLakeSnapshotNotExist,
                      "Iceberg table {} has no snapshot with offsets file {}", handle.path(),
                      offsets_file_name);
  }
  STROM_TRY(lake::check_snapshot_files(handle.store(), {found->second.manifest_list}));
  const std::vector<ManifestFile> manifests = STROM_TRY(handle.manifests(&found->second));
  std::vector<std::string> paths(manifests.size());
  std::ranges::transform(manifests, paths.begin(), &ManifestFile::path);
  STROM_TRY(lake::check_snapshot_files(handle.store(), std::exchange(paths, {})));
  for (const ManifestFile& manifest : manifests) {
    const TableHandle::Files files = STROM_TRY(handle.live_files(manifest));
    for (const FilePtr& file : *files) paths.push_back(file->path);
  }
  STROM_TRY(lake::check_snapshot_files(handle.store(), paths));
  return plan_scan(handle, table, found->first, {});
}

}  // namespace strom::iceberg
