// TableDirectory: reads the metadata files of one table, and caches the immutable ones. One thread at a time;
// the const methods, any thread; latest_schema() may also run beside the reads of manifests. Errors name the
// file.
#pragma once

#include <deque>
#include <mutex>

#include "lake/row_cache.h"
#include "lake/store.h"
#include "paimon/file_version.h"
#include "paimon/index_manifest.h"
#include "paimon/snapshot.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

// The data files of a snapshot. Those of a bucket are in the order in which they were added.
using LiveFiles = std::map<BucketKey, DataFiles>;

const DataFiles& files_in(const LiveFiles& files, const BucketKey& bucket);

class TableDirectory {
 public:
  // `schemas` is relative to the root.
  TableDirectory(lake::Store& store, std::string root, const std::string& schemas = "schema")
      : store_(store), root_(std::move(root)), schemas_path_(path(schemas)) {}

  lake::Store& store() const { return store_; }
  // Set it only while no other thread uses the directory.
  void set_rows(lake::RowScope scope) { rows_ = std::move(scope); }
  const lake::RowScope& rows() const { return rows_; }
  const std::string& root() const { return root_; }
  std::string path(std::string_view relative) const { return fmt::format("{}/{}", root_, relative); }
  std::string schema_path(int64_t id) const { return fmt::format("{}/schema-{}", schemas_path_, id); }
  std::string snapshot_path(int64_t id) const { return path(fmt::format("snapshot/snapshot-{}", id)); }
  std::string manifest_path(std::string_view name) const { return path(fmt::format("manifest/{}", name)); }
  Result<std::string> data_path(const TableSchema& schema, const DataFile& file) const;
  Result<std::string> index_directory(const TableSchema& schema, const BucketKey& bucket) const;
  Result<std::string> index_path(const TableSchema& schema, const BucketKey& bucket,
                                 const IndexFile& file) const;

  // Takes one listing if the file is unchanged, and then returns the same pointer. kTableNotExist.
  Result<TableSchemaPtr> latest_schema();
  Result<TableSchemaPtr> schema(int64_t id) const;
  // Starts to fetch the schemas that these files were written with.
  void prefetch_schemas(const LiveFiles& files) const;
  Result<std::map<int64_t, fs::FileEntry>> schema_files() const { return list_numbered("schema"); }

  // In ascending order. The hint files may be stale, so they are never read.
  Result<std::vector<int64_t>> snapshot_ids() const;
  Result<std::map<int64_t, fs::FileEntry>> snapshot_files() const { return list_numbered("snapshot"); }
  Result<std::optional<Snapshot>> snapshot(int64_t id) const;
  Result<std::optional<Snapshot>> snapshot_at(const std::string& file) const;

  // These return kLakeSnapshotNotExist if a file is missing.
  Result<Manifests> manifest_list(const std::string& name);
  // Base, then delta.
  Result<Manifests> manifests(const Snapshot& snapshot);
  Result<std::shared_ptr<const ManifestEntries>> entries(const Manifest& manifest);
  // Returns an empty one, without a request, if the snapshot has none.
  Result<IndexManifestPtr> index_manifest(const Snapshot& snapshot);
  // Applies only the new manifests if the previous call's are a prefix of these.
  Result<std::shared_ptr<const LiveFiles>> live_files(const Manifests& manifests);
  // The same without disturbing that state, for old snapshots.
  Result<LiveFiles> read_live_files(const Manifests& manifests);

  // What a commit wrote need not be read back.
  void remember(const std::string& name, ManifestEntries entries);
  void remember(const std::string& name, Manifests list);
  void remember(const std::string& name, IndexManifestPtr index);
  // `merged` has the same files as the manifests of the last live_files().
  void replace_live_manifests(const Manifests& merged);

  // An estimate for the cached manifests and the live files. It takes constant time until they change.
  size_t cached_bytes();

 private:
  Result<std::map<int64_t, fs::FileEntry>> list_numbered(const std::string& kind) const;
  Status apply(const Manifest& manifest, LiveFiles& files);

  lake::Store& store_;
  const std::string root_;
  const std::string schemas_path_;
  lake::RowScope rows_;
  mutable std::mutex schemas_mutex_;
  mutable std::map<int64_t, TableSchemaPtr> schemas_;
  FileVersion latest_schema_file_;
  std::deque<std::pair<std::string, Manifests>> lists_;
  std::deque<std::pair<std::string, IndexManifestPtr>> indexes_;
  std::map<std::string, std::shared_ptr<const ManifestEntries>> manifests_;
  std::deque<std::string> manifest_order_;  // oldest first
  size_t cached_entries_ = 0;
  std::vector<std::string> live_manifests_;
  std::shared_ptr<LiveFiles> live_;
  std::optional<size_t> cached_bytes_;
};

}  // namespace strom::paimon
