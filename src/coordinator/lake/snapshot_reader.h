// Reads a table's registered lake snapshots: the node in the metadata store, and the offsets files in remote
// storage. Any server may. Lives on: the store's loop. Written down in docs/formats/lake-nodes.md. Upstream
// counterpart: server/zk/data/lake/LakeTable.
#pragma once

#include "fs/release_permit.h"
#include "metastore/metastore.h"
#include "model/lake_table_node.h"

namespace strom::coordinator {

struct LakeSnapshotQuery {
  std::optional<int64_t> id = std::nullopt;  // absent: the latest
  bool readable = false;
};

struct RegisteredLakeSnapshot {
  model::LakeSnapshot snapshot;
  std::optional<model::Timestamp> commit_time;  // of the table's latest commit
};

struct LakeRegistration {
  // Empty before the first PREPARE. If the query selects a snapshot, that is the latest.
  model::LakeTableNode node;
  Result<model::LakeOffsets> offsets = model::LakeOffsets();
};

// Empty for a cluster that has none yet.
async::Task<Result<std::string>> read_cluster_id(metastore::Metastore& store);

// The offsets files of one table. `loop` and `files` outlive it.
class LakeOffsetsFiles {
 public:
  LakeOffsetsFiles(async::EventLoop& loop, fs::FileSystem& files, const model::TablePath& path,
                   model::TableId table);

  // Returns the URI.
  async::Task<Result<std::string>> write(std::string uuid, model::LakeOffsets offsets) const;
  // Nothing if the file does not exist. Fails for a URI that is not an offsets file of this table.
  async::Task<Result<std::optional<model::LakeOffsets>>> read(std::string uri) const;
  // The URI of this file in the configured remote directory.
  std::string in_own_root(std::string_view uri) const;
  async::Task<Status> remove(fs::ReleasePermit permit, const std::string& uri) const;

  // kLakeSnapshotNotExist.
  async::Task<Result<RegisteredLakeSnapshot>> read_snapshot(metastore::Metastore& store,
                                                            LakeSnapshotQuery query) const;
  // The same, but a table that was never tiered and an unreadable offsets file are no errors.
  async::Task<Result<LakeRegistration>> read_registration(metastore::Metastore& store,
                                                          LakeSnapshotQuery query) const;
  Error lost(const std::string& uri) const;

 private:
  async::EventLoop& loop_;
  fs::FileSystem& files_;
  model::TablePath path_;
  model::TableId table_;
  std::string directory_;  // relative to a root, with both slashes
};

}  // namespace strom::coordinator
