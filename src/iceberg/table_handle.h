// TableHandle: one table in its catalog, with its latest known metadata and a cache of its manifests. Calls
// block. One thread at a time.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "iceberg/manifest.h"
#include "iceberg/metastore.h"
#include "lake/immutable_reads.h"

namespace strom::iceberg {

// The live files of one Iceberg partition, which is a bucket of the server's table or a range of time in it.
struct BucketFiles {
  Partition partition;
  std::vector<FilePtr> data;                             // by their lowest offsets
  std::multimap<std::string, FilePtr> position_deletes;  // by the path of their data file
  std::vector<FilePtr> shared_deletes;                   // equality deletes, and positions in several files

  // By the path of a data file: its deleted rows that `position_deletes` lack. Only a BucketDeletes counts
  // them.
  std::map<std::string, int64_t> other_deletes = {};

  // Whether the deletes are as Strom leaves them: at most one file per live data file, and a few of its
  // rounds.
  bool is_normalized(const Layout& layout) const;
  // Returns null if the file has none. A vector replaces all position deletes of its file.
  FilePtr deletion_vector(const ContentFile& file) const;
  int64_t deleted_rows(const ContentFile& file) const;  // by its position deletes
};
// In format version 2, a round writes one position delete file for all data files of a bucket.
inline constexpr std::string_view kRoundDeletesSuffix = "-round-deletes.parquet";
bool is_round_deletes(const ContentFile& file, std::string_view table_prefix);

// By partition_key().
using Buckets = std::map<std::string, BucketFiles>;

inline constexpr int kMaxCommitAttempts = 10;

class TableHandle {
 public:
  using Files = std::shared_ptr<const std::vector<FilePtr>>;

  TableHandle(Metastore& metastore, lake::Store& store, model::TablePath path)
      : metastore_(metastore), store_(store), path_(std::move(path)) {}

  lake::Store& store() const { return store_; }
  const model::TablePath& path() const { return path_; }

  Result<MetadataPtr> reload();
  // As Metastore::poll.
  Result<MetadataPtr> poll();
  // The result of the last successful load or commit; null before the first.
  const MetadataPtr& latest() const { return latest_; }
  // As Metastore::commit.
  Result<MetadataPtr> commit(const Metadata& base, const Updates& updates);
  // Commits what `plan` asks for the current metadata, and retries until it succeeds or asks for nothing.
  Result<MetadataPtr> update(const std::function<Result<Updates>(const MetadataPtr&)>& plan);

  // Of the manifest cache.
  size_t cached_bytes() const { return cached_bytes_; }

  // Errors name the file. No snapshot has no manifests.
  Result<std::vector<ManifestFile>> manifests(const Snapshot* snapshot);
  Result<Files> live_files(const ManifestFile& manifest);
  // Fetches ahead for a caller that reads these manifests in order. They outlive the result.
  lake::Prefetcher prefetcher(const std::vector<ManifestFile>& manifests);
  // kInvalidTable if a live file has another partition spec.
  Result<Buckets> buckets(const std::vector<ManifestFile>& manifests, const Layout& layout);

 private:
  struct CachedManifest {
    std::string key;
    Files files;
    size_t bytes = 0;
  };

  Metastore& metastore_;
  lake::Store& store_;
  model::TablePath path_;
  MetadataPtr latest_;
  std::list<CachedManifest> cache_;  // the most recently used first
  std::unordered_map<std::string_view, std::list<CachedManifest>::iterator> cached_;
  size_t cached_bytes_ = 0;
};

// The store or the catalog may respond next time.
bool is_transient(const Error& error);

}  // namespace strom::iceberg
