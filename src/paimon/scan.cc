#include "paimon/scan.h"

#include <algorithm>

#include "columnar/column_view.h"
#include "columnar/store_file.h"
#include "format/bucketing.h"
#include "lake/missing_file.h"
#include "paimon/evolution.h"
#include "paimon/expiry.h"
#include "paimon/pin.h"
#include "paimon/split_reader.h"
#include "paimon/statistics.h"
#include "paimon/table_options.h"
#include "paimon/vectors.h"

namespace strom::paimon {
namespace {

using columnar::ColumnRange;

bool excludes(const ColumnRange& range, const Bounds& bounds) {
  return bounds.all_null || compare_values(bounds.max, range.min) < 0 ||
         compare_values(bounds.min, range.max) > 0;
}

// The bucket key, if the ranges fix all of it. Floats are left out, since 0.0 and -0.0 hash differently.
std::optional<Buffer> fixed_bucket_key(const TableSchema& schema, const std::vector<ColumnRange>& ranges) {
  std::vector<std::string> names;
  const std::string option = schema.option("bucket-key");
  for (size_t from = 0; from < option.size(); from += names.back().size() + 1)
    names.push_back(option.substr(from, option.find(',', from) - from));
  if (names.empty()) names = schema.sort_keys();
  Values key;
  for (const std::string& name : names) {
    const auto point = std::ranges::find_if(ranges, [&](const ColumnRange& range) {
      return range.column == name && !range.min.is_null() && range.min == range.max &&
             !range.min.is<float>() && !range.min.is<double>();
    });
    const Field* field = schema.find(name);
    // Only milliseconds of a TIME are stored, and readers may see fewer digits still.
    if (point == ranges.end() || field == nullptr || !field->type ||
        field->type->root == model::TypeRoot::kTime)
      return std::nullopt;
    key.push_back(point->min);
  }
  const Result<Buffer> row = encode_binary_row(schema.row_type(names), key);
  if (names.empty() || !row) return std::nullopt;
  return Buffer(row->begin() + 4, row->end());
}

class ScanPlanner {
 public:
  ScanPlanner(std::shared_ptr<TableDirectory> directory, const TableSchemaPtr& schema,
              const std::vector<ColumnRange>& ranges)
      : directory_(std::move(directory)),
        layout_(std::make_shared<const FileLayout>(schema)),
        reader_(std::make_shared<SplitReader>(directory_, layout_, ranges)),
        schema_(*schema),
        ranges_(ranges),
        bucket_key_(fixed_bucket_key(*schema, ranges)) {}

  // Whether the ranges rule out every partition in the manifest. Without it, the live files of those
  // partitions are wrong, but add_bucket() ignores them. Unreadable bounds rule out nothing.
  bool excludes_manifest(const Manifest& manifest) const {
    if (ranges_.empty() || schema_.partition_keys.empty()) return false;
    const Result<Statistics> bounds = partition_bounds(manifest);
    if (!bounds) return false;
    const model::DataType type = schema_.row_type(schema_.partition_keys);
    const Result<Values> min = decode_binary_row(type, bounds->min);
    const Result<Values> max = decode_binary_row(type, bounds->max);
    if (!min || !max) return false;
    for (const ColumnRange& range : ranges_) {
      for (size_t i = 0; i < min->size(); ++i) {
        const format::Value& lowest = (*min)[i];
        // Java orders bytes as signed, and floats differently from SQL.
        if (lowest.is<Buffer>() || lowest.is<float>() || lowest.is<double>()) continue;
        if (range.column == schema_.partition_keys[i] && excludes(range, {lowest, (*max)[i]})) return true;
      }
    }
    return false;
  }

  Status add_bucket(const BucketKey& bucket, const DataFiles& files, bool resolved) {
    const Values partition =
        STROM_TRY(decode_binary_row(schema_.row_type(schema_.partition_keys), bucket.partition));
    if (excludes_partition(partition)) return {};
    const lake::RowCache* cache = directory_->rows().cache;
    const bool is_query = cache != nullptr && cache->role() == lake::RowCache::Role::kQueries;
    keyed_ = is_query ? keyed_files(directory_, *layout_, bucket, files) : nullptr;
    // A file can be dropped on its own by its keys, but by its other columns only if it overrides nothing.
    const DataFiles wanted = STROM_TRY(wanted_files(files, schema_.has_primary_key() && !resolved));
    if (resolved) {
      for (const DataFilePtr& file : wanted) add_split(partition, bucket.bucket, {SortedRun{file}});
      return {};
    }
    if (!schema_.has_primary_key()) {
      const auto ordered = STROM_TRY(log_order(*directory_, schema_, wanted));
      for (const auto& [server_bucket, in_order] : ordered) {
        for (const DataFilePtr& file : in_order) add_split(partition, server_bucket, {SortedRun{file}});
      }
      return {};
    }
    std::vector<Section> sections = STROM_TRY(key_sections(schema_, wanted));
    for (Section& section : sections) {
      if (!STROM_TRY(excludes_section(section))) add_split(partition, bucket.bucket, std::move(section));
    }
    return {};
  }

  Result<DataFiles> wanted_files(const DataFiles& files, bool by_keys_only) {
    DataFiles wanted;
    for (const DataFilePtr& file : files) {
      if (!excludes_bucket(*file) && !STROM_TRY(excludes_file(*file, by_keys_only))) wanted.push_back(file);
    }
    return wanted;
  }

  std::vector<columnar::Split> take_splits() { return std::move(splits_); }

 private:
  bool excludes_partition(const Values& partition) const {
    for (const ColumnRange& range : ranges_) {
      for (size_t i = 0; i < partition.size(); ++i) {
        if (range.column == schema_.partition_keys[i] &&
            excludes(range, {partition[i], partition[i], partition[i].is_null()}))
          return true;
      }
    }
    return false;
  }

  bool excludes_bucket(const DataFile& file) const {
    if (!bucket_key_) return false;
    const Result<model::BucketId> bucket = format::paimon_bucket(*bucket_key_, file.total_buckets);
    return bucket && *bucket != model::BucketId(file.location.bucket);
  }

  Result<bool> excludes_file(const DataFile& file, bool by_keys_only) {
    for (const ColumnRange& range : ranges_) {
      if (by_keys_only && std::ranges::count(layout_->keys, range.column) == 0) continue;
      if (excludes(range, STROM_TRY(column_bounds(*directory_, file, schema_.find(range.column)))))
        return true;
    }
    return false;
  }

  Result<bool> excludes_section(const Section& section) {
    for (const SortedRun& run : section) {
      for (const DataFilePtr& file : run) {
        if (!STROM_TRY(excludes_file(*file, false))) return false;
      }
    }
    return true;
  }

  void add_split(const Values& partition, int32_t bucket, Section runs) {
    columnar::Split split{.partition = partition, .bucket = bucket};
    for (const SortedRun& run : runs) {
      for (const DataFilePtr& file : run) split.rows += file->rows;
      if (!run.empty()) split.bucket_count = std::max(run.front()->total_buckets, 0);
    }
    split.files = reader_->files_of(runs, keyed_);
    const bool is_flattened = split.files != nullptr && split.files->flatten;
    if (columnar::is_cached_file(directory_->store(), directory_->root()))
      split.reads = [reader = reader_, runs, is_flattened] { return reader->reads_of(runs, is_flattened); };
    split.open = [reader = reader_, runs = std::move(runs)](const columnar::SchemaPtr& wanted) {
      return reader->current_rows(runs, wanted);
    };
    splits_.push_back(std::move(split));
  }

  std::shared_ptr<TableDirectory> directory_;
  std::shared_ptr<const FileLayout> layout_;
  std::shared_ptr<SplitReader> reader_;
  const TableSchema& schema_;
  const std::vector<ColumnRange>& ranges_;
  std::optional<Buffer> bucket_key_;
  KeyedFilesPtr keyed_;  // of the bucket that is being added
  std::vector<columnar::Split> splits_;
};

Result<Snapshot> find_by_offsets_file(const TableDirectory& directory, const std::string& name) {
  const auto matches = [&](const std::optional<Snapshot>& snapshot) {
    const std::optional<lake::TieringSnapshot> tiering = snapshot ? snapshot->tiering() : std::nullopt;
    return tiering && tiering->has_offsets_file(name);
  };
  if (auto copy = STROM_TRY(read_pinned_copy(directory)); matches(copy)) return *std::move(copy);
  std::vector<std::string> paths = STROM_TRY(tag_and_branch_paths(directory));
  for (const int64_t id : STROM_TRY(directory.snapshot_ids())) paths.push_back(directory.snapshot_path(id));
  for (; !paths.empty(); paths.pop_back()) {
    if (auto found = STROM_TRY(directory.snapshot_at(paths.back())); matches(found)) return *std::move(found);
  }
  return make_error(ErrorCode::kLakeSnapshotNotExist, "Paimon table {} has no snapshot with offsets file {}",
                    directory.root(), name);
}

}  // namespace

Result<DataFiles> files_within(const std::shared_ptr<TableDirectory>& directory, const TableSchemaPtr& schema,
                               const DataFiles& files, const std::vector<ColumnRange>& ranges) {
  return ScanPlanner(directory, schema, ranges).wanted_files(files, false);
}

Result<std::vector<columnar::Split>> plan_scan(const std::shared_ptr<TableDirectory>& directory,
                                               const model::TableInfo& table, const Snapshot& snapshot,
                                               const std::vector<ColumnRange>& ranges,
                                               TableSchemaPtr schema) {
  if (schema == nullptr) schema = STROM_TRY(directory->latest_schema());
  STROM_TRY(check_readable(*schema));
  Manifests manifests = STROM_TRY(directory->manifests(snapshot));
  const lake::LakeColumns columns = STROM_TRY(load_lake_columns(*directory, *schema, table));
  const auto view = STROM_TRY(columnar::ColumnView::make(table, columns));
  const std::vector<ColumnRange> usable = view.usable(ranges);
  ScanPlanner planner(directory, schema, usable);
  std::erase_if(manifests, [&](const Manifest& manifest) { return planner.excludes_manifest(manifest); });
  const IndexManifestPtr index = STROM_TRY(directory->index_manifest(snapshot));
  const auto live =
      STROM_TRY(with_vectors(*directory, *schema, *index, STROM_TRY(directory->live_files(manifests))));
  directory->prefetch_schemas(*live);
  const bool resolved = has_key_vectors(*schema) && STROM_TRY(is_resolved(*directory, snapshot));
  for (const auto& [bucket, files] : *live) STROM_TRY(planner.add_bucket(bucket, files, resolved));
  return view.adapt(planner.take_splits());
}

Result<std::vector<columnar::Split>> plan_detached_scan(const std::shared_ptr<TableDirectory>& directory,
                                                        const model::TableInfo& table,
                                                        const std::string& offsets_file_name) {
  return plan_verified_scan(directory, table, STROM_TRY(find_by_offsets_file(*directory, offsets_file_name)));
}

Result<std::vector<columnar::Split>> plan_verified_scan(const std::shared_ptr<TableDirectory>& directory,
                                                        const model::TableInfo& table,
                                                        const Snapshot& snapshot) {
  const TableSchemaPtr schema = STROM_TRY(directory->latest_schema());
  const Manifests manifests = STROM_TRY(directory->manifests(snapshot));
  std::vector<lake::SnapshotFile> paths;
  for (const Manifest& manifest : manifests) paths.push_back({directory->manifest_path(manifest.name)});
  const auto live = STROM_TRY(directory->live_files(manifests));
  const IndexManifestPtr index = STROM_TRY(directory->index_manifest(snapshot));
  if (snapshot.index_manifest) paths.push_back({directory->manifest_path(*snapshot.index_manifest)});
  for (const auto& [bucket, files] : *live) {
    for (const IndexFile& file : index->files_of(bucket)) {
      if (!file.external_path)
        paths.push_back({STROM_TRY(directory->index_path(*schema, bucket, file)), file.bytes});
    }
    for (const DataFilePtr& file : files) {
      if (file->is_external()) {
        return make_error(ErrorCode::kLakeSnapshotNotExist,
                          "data file {} is not below {}; rewrite it with a full compaction in Flink or Spark",
                          file->name, directory->root());
      }
      paths.push_back({STROM_TRY(directory->data_path(*schema, *file)), file->bytes});
    }
  }
  STROM_TRY(lake::check_snapshot_files(directory->store(), paths));
  return plan_scan(directory, table, snapshot, {});
}

}  // namespace strom::paimon
