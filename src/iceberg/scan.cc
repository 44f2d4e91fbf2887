#include "iceberg/scan.h"

#include <algorithm>
#include <map>
#include <utility>

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/column_view.h"
#include "columnar/scan_prefetcher.h"
#include "columnar/split_files.h"
#include "columnar/store_file.h"
#include "iceberg/evolution.h"
#include "iceberg/expiry.h"
#include "iceberg/file_reader.h"
#include "iceberg/key_search.h"
#include "iceberg/layout_options.h"
#include "iceberg/pruning.h"
#include "iceberg/puffin.h"
#include "lake/deletion_vector.h"
#include "lake/missing_file.h"

namespace strom::iceberg {
namespace {

// What the splits of a plan share.
struct ScanSource {
  ScanSource(lake::Store& store, const Layout& layout, Buckets files, const lake::RowScope& scope)
      : schema(layout.schema), reader(store, layout, scope), buckets(std::move(files)) {}

  const Schema schema;
  FileReader reader;
  const Buckets buckets;
};

// Other engines leave the system columns empty.
columnar::FieldPtr lenient_field(const columnar::FieldPtr& column) {
  return column->WithNullable(column->nullable() || is_system_column(column->name()));
}

// Leaves out the nested fields that another engine added with a default, since older files lack them.
Field without_added_defaults(Field stored, const arrow::DataType& wanted) {
  const arrow::FieldVector& children =
      wanted.id() == arrow::Type::MAP ? wanted.field(0)->type()->fields() : wanted.fields();
  std::vector<Field> kept;
  for (size_t i = 0; i < stored.children.size(); ++i) {
    Field& child = stored.children[i];
    const auto named = std::ranges::find(children, child.name, &arrow::Field::name);
    const size_t at = stored.kind == Kind::kStruct ? static_cast<size_t>(named - children.begin()) : i;
    if (at < children.size()) {
      kept.push_back(without_added_defaults(std::move(child), *children[at]->type()));
    } else if (!child.defaults.contains("initial-default")) {
      kept.push_back(std::move(child));
    }
  }
  stored.children = std::move(kept);
  return stored;
}

columnar::FieldPtr field_to_read(const Schema& schema, const columnar::FieldPtr& column) {
  const Field* stored = schema.find(column->name());
  if (stored == nullptr) return lenient_field(column);
  return stored->is_nested() ? file_schema({without_added_defaults(*stored, *column->type())})->field(0)
                             : columnar::with_field_id(lenient_field(column), stored->id);
}

// Null for a file that open_split() refuses.
std::shared_ptr<const columnar::SplitFiles> files_of_split(
    lake::Store& store, const std::shared_ptr<ScanSource>& source, const BucketFiles& bucket,
    const FilePtr& file, std::shared_ptr<const columnar::KeyedFiles> keyed) {
  if (!is_parquet(*file) || file->rows > int64_t{UINT32_MAX}) return nullptr;
  columnar::PlainFile plain{
      .path = file->path, .bytes = file->bytes, .rows = file->rows, .rules = [source, file] {
        return source->reader.rules_of(*file);
      }};
  if (!bucket.shared_deletes.empty() || bucket.position_deletes.contains(file->path))
    plain.deleted_rows = [source, &bucket, file] { return source->reader.deleted_rows(*file, bucket); };
  const auto lake_field = [source](const columnar::FieldPtr& column) -> Result<columnar::FieldPtr> {
    return field_to_read(source->schema, column);
  };
  return std::make_shared<const columnar::SplitFiles>(columnar::SplitFiles{
      .store = &store, .files = {std::move(plain)}, .lake_field = lake_field, .keyed = std::move(keyed)});
}

std::vector<columnar::FileRead> reads_of_split(const BucketFiles& bucket, const ContentFile& file) {
  using ReadKind = columnar::FileRead::Kind;
  // Each split of a bucket lists its shared deletes, so their number is limited.
  constexpr size_t kMaxSharedDeletes = 16;
  std::vector<columnar::FileRead> reads;
  if (const FilePtr vector = bucket.deletion_vector(file)) {
    if (vector->deletion_vector->bytes <= lake::kMaxDeletionVectorBytes)
      reads.push_back({ReadKind::kBlob, deletion_vector_blob(*vector)});
  } else {
    for (auto [entry, end] = bucket.position_deletes.equal_range(file.path); entry != end; ++entry)
      reads.push_back({ReadKind::kAllColumns, {entry->second->path, entry->second->bytes}});
  }
  for (size_t i = 0; i < std::min(bucket.shared_deletes.size(), kMaxSharedDeletes); ++i)
    reads.push_back(
        {ReadKind::kAllColumns, {bucket.shared_deletes[i]->path, bucket.shared_deletes[i]->bytes}});
  reads.push_back({ReadKind::kWantedColumns, {file.path, file.bytes}});
  return reads;
}

Result<columnar::BatchStream> open_split(ScanSource& source, const BucketFiles& bucket,
                                         const ContentFile& file, const columnar::SchemaPtr& schema) {
  arrow::FieldVector fields = schema->fields();
  arrow::FieldVector lenient;
  for (auto& field : fields) {
    lenient.push_back(lenient_field(field));
    field = field_to_read(source.schema, field);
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

// The layout that tiering wrote. Another engine may since have changed the default spec, the identifier
// fields or a property, none of which affects existing files.
Result<Layout> tiered_layout(const Metadata& metadata, const model::TableDescriptor& table) {
  Result<Layout> current = Layout::of(metadata, table);
  if (current.ok()) return current;
  Metadata earlier = metadata;
  std::erase_if(earlier.properties, [](const auto& property) { return !Options::parse({property}).ok(); });
  earlier.schema.identifier_ids.clear();
  for (const std::string& name : table.schema.primary_key()) {
    if (const Field* field = earlier.schema.find(name)) earlier.schema.identifier_ids.push_back(field->id);
  }
  for (const auto& [id, spec] : metadata.specs) {
    earlier.spec_id = id;
    earlier.spec = spec;
    if (Result<Layout> layout = Layout::of(earlier, table); layout.ok()) return layout;
  }
  return current;
}

// Plans the files of a snapshot, each by the partition spec that it was written with.
class SpecPlanner {
 public:
  SpecPlanner(TableHandle& handle, const Metadata& metadata, const model::TableDescriptor& table,
              Layout tiered, std::vector<Range> ranges, lake::RowScope scope)
      : handle_(handle),
        metadata_(metadata),
        table_(table),
        tiered_(std::move(tiered)),
        ranges_(std::move(ranges)),
        scope_(std::move(scope)),
        is_reordered_(!table.has_primary_key() && reorders_rows(metadata)) {}

  Result<std::vector<columnar::Split>> plan(const Snapshot& snapshot) {
    std::map<int32_t, std::vector<ManifestFile>> by_spec;
    std::vector<ManifestFile> wanted = STROM_TRY(handle_.manifests(&snapshot));
    std::erase_if(wanted, [this](const ManifestFile& manifest) {
      return manifest.live_files() == 0 || !pruner_of(manifest.spec_id).may_match(manifest);
    });
    lake::Prefetcher prefetcher = handle_.prefetcher(wanted);
    prefetcher.advance(0);
    for (size_t i = 0; i < wanted.size(); ++i) {
      if (wanted[i].has_deletes) prefetcher.advance(i);
      STROM_TRY(inspect(wanted[i]));
      by_spec[wanted[i].spec_id].push_back(wanted[i]);
    }
    for (const auto& [id, manifests] : by_spec) STROM_TRY(add_spec(id, manifests));
    return std::move(splits_);
  }

 private:
  const Pruner& pruner_of(int32_t spec_id) {
    if (!pruners_.contains(spec_id)) {
      const std::optional<Layout> layout = tiered_.with_spec(spec_id);
      pruners_.emplace(spec_id, layout ? Pruner(*layout, ranges_) : Pruner(ranges_));
    }
    return pruners_.at(spec_id);
  }

  // Collects the deletes that apply to all partitions.
  Status inspect(const ManifestFile& manifest) {
    const auto spec = metadata_.specs.find(manifest.spec_id);
    if (spec == metadata_.specs.end()) {
      return make_error(ErrorCode::kCorruptRecord, "{} has the unknown partition spec {}", manifest.path,
                        manifest.spec_id);
    }
    if (!manifest.has_deletes) return {};
    const bool is_global = std::ranges::count(spec->second, std::string("void"),
                                              &PartitionField::transform) == std::ssize(spec->second);
    const TableHandle::Files files = STROM_TRY(handle_.live_files(manifest));
    for (const FilePtr& file : *files) {
      if (is_global && file->content == Content::kEqualityDeletes)
        global_deletes_.emplace_back(manifest.spec_id, file);
    }
    return {};
  }

  Layout layout_of(int32_t spec_id) const {
    Layout layout = tiered_;
    layout.spec_id = spec_id;
    layout.spec = metadata_.specs.at(spec_id);
    layout.partition_type.clear();
    for (const PartitionField& field : layout.spec) {
      const Field* source = field.transform == "identity" ? layout.schema.find(field.source_id) : nullptr;
      layout.partition_type.push_back(source != nullptr ? *source : Field{.kind = Kind::kInt});
    }
    return layout;
  }

  Status add_spec(int32_t id, const std::vector<ManifestFile>& manifests) {
    const Layout layout = layout_of(id);
    const Pruner& pruner = pruner_of(id);
    Buckets buckets = STROM_TRY(handle_.buckets(manifests, layout));
    for (auto& [key, bucket] : buckets) {
      for (const auto& [spec, file] : global_deletes_) {
        if (spec != id) bucket.shared_deletes.push_back(file);
      }
    }
    const auto source = std::make_shared<ScanSource>(handle_.store(), layout, std::move(buckets), scope_);
    for (const auto& entry : source->buckets) {
      const BucketFiles& bucket = entry.second;
      const auto keyed = keyed_files(scope_, layout, bucket, source->reader);
      for (const FilePtr& file : bucket.data) {
        // Deletes hide old versions in their own file, so a range on any column is safe.
        if (!pruner.may_match(*file)) continue;
        columnar::Split split = STROM_TRY(locate(*file, layout));
        split.open = [source, &bucket, file](const columnar::SchemaPtr& schema) {
          return open_split(*source, bucket, *file, schema);
        };
        split.files = files_of_split(handle_.store(), source, bucket, file, keyed);
        if (columnar::is_cached_file(handle_.store(), file->path))
          split.reads = [source, &bucket, file] { return reads_of_split(bucket, *file); };
        splits_.push_back(std::move(split));
      }
    }
    return {};
  }

  Result<columnar::Split> locate(const ContentFile& file, const Layout& layout) const {
    columnar::Split split{.rows = file.rows};
    for (size_t i = 0; i < tiered_.bucket_fields.size(); ++i) {
      const PartitionField& wanted = tiered_.spec[tiered_.bucket_fields[i]];
      const auto field = std::ranges::find_if(layout.spec, [&](const PartitionField& other) {
        return other.source_id == wanted.source_id && other.transform == wanted.transform;
      });
      const bool is_key = i < table_.partition_keys.size();
      if (!is_key && !table_.has_primary_key() && field == layout.spec.end()) break;
      if (field == layout.spec.end()) {
        return make_error(
            ErrorCode::kInvalidTable,
            "{} has partition spec {}, which lacks the field '{}'; restore the spec of Iceberg table "
            "{} and rewrite its data files",
            file.path, layout.spec_id, wanted.name, handle_.path());
      }
      const Datum& value = file.partition[static_cast<size_t>(field - layout.spec.begin())];
      if (is_key) {
        split.partition.push_back(to_value(value, table_.schema.find(table_.partition_keys[i])->type));
      } else if (const auto* bucket = std::get_if<int64_t>(&value)) {
        split.bucket = static_cast<int32_t>(*bucket);
      }
    }
    // A catalog may forget an earlier sort order, but the files still name it.
    const bool is_sorted =
        !table_.has_primary_key() && file.sort_order > 0 && !metadata_.sort_orders.contains(*file.sort_order);
    if ((is_reordered_ || is_sorted) && layout.offset_id) {
      const Datum first = decode_bound(file.metrics(*layout.offset_id).lower, Field{.kind = Kind::kLong});
      split.unordered_from = is_null(first) ? INT64_MIN : std::get<int64_t>(first);
    }
    return split;
  }

  TableHandle& handle_;
  const Metadata& metadata_;
  const model::TableDescriptor& table_;
  const Layout tiered_;
  const std::vector<Range> ranges_;
  const lake::RowScope scope_;
  const bool is_reordered_;
  std::map<int32_t, Pruner> pruners_;                        // by spec
  std::vector<std::pair<int32_t, FilePtr>> global_deletes_;  // with the ID of their spec
  std::vector<columnar::Split> splits_;
};

}  // namespace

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

Result<std::vector<columnar::Split>> plan_scan(TableHandle& handle, const model::TableInfo& info,
                                               int64_t snapshot,
                                               const std::vector<columnar::ColumnRange>& ranges,
                                               MetadataPtr metadata, const lake::RowScope& scope) {
  if (metadata == nullptr) metadata = STROM_TRY(handle.reload());
  if (metadata->snapshot(snapshot) == nullptr) return snapshot_not_found(handle, snapshot);
  const model::TableDescriptor table = info.descriptor();
  const auto view = STROM_TRY(columnar::ColumnView::make(info, lake_columns(*metadata)));
  const Layout layout = STROM_TRY(tiered_layout(*metadata, table));
  SpecPlanner planner(handle, *metadata, table, layout, to_ranges(layout, view.usable(ranges)), scope);
  auto splits = planner.plan(*metadata->snapshot(snapshot));
  if (splits.ok()) return view.adapt(std::move(*splits));
  const auto latest = handle.reload();
  return latest.ok() && (*latest)->snapshot(snapshot) == nullptr ? snapshot_not_found(handle, snapshot)
                                                                 : splits.error();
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
  return plan_verified_scan(handle, table, found->second);
}

Result<std::vector<columnar::Split>> plan_verified_scan(TableHandle& handle, const model::TableInfo& table,
                                                        const Snapshot& snapshot) {
  STROM_TRY(lake::check_snapshot_files(handle.store(), {{snapshot.manifest_list}}));
  const std::vector<ManifestFile> manifests = STROM_TRY(handle.manifests(&snapshot));
  std::vector<lake::SnapshotFile> paths;
  paths.reserve(manifests.size());
  for (const ManifestFile& manifest : manifests) paths.push_back({manifest.path});
  STROM_TRY(lake::check_snapshot_files(handle.store(), std::exchange(paths, {})));
  for (const ManifestFile& manifest : manifests) {
    const TableHandle::Files files = STROM_TRY(handle.live_files(manifest));
    for (const FilePtr& file : *files)
      paths.push_back({file->path, file->deletion_vector ? std::nullopt : std::optional(file->bytes)});
  }
  STROM_TRY(lake::check_snapshot_files(handle.store(), paths));
  return plan_scan(handle, table, snapshot.id, {});
}

}  // namespace strom::iceberg
