// Finds the newest manifest and the KV snapshots of a bucket in remote storage, whatever the metadata names,
// and verifies that their files exist and have their sizes. Both hold only acknowledged rows, so it is safe
// to adopt one whose commit is unknown. Only reads; any loop.
#pragma once

#include <set>

#include "fs/file_system.h"
#include "model/kv_snapshot_node.h"
#include "model/remote_log.h"

namespace strom::server::backup {

struct BucketQuery {
  model::PhysicalTablePath path;
  model::TableBucket bucket;
  bool has_kv_store = false;
  // What the old metadata names. Finding less is damage.
  std::optional<model::RemoteLogNode> named_log = std::nullopt;
  std::optional<int64_t> named_snapshot = std::nullopt;
  std::set<int64_t> ended_snapshots = {};  // garbage, which must not be adopted
  // Where tiering continues, if the table is a lake table.
  std::optional<model::Offset> lake_end = std::nullopt;
};

struct BucketFiles {
  std::optional<model::RemoteLogNode> log;
  std::vector<model::KvSnapshotNode> snapshots;  // newest first
  int64_t next_snapshot_id = 0;                  // past every snapshot directory
  std::vector<std::string> damage;
  std::map<int64_t, std::string> given_up =
      {};  // These are the documents of newer, unusable snapshots, by ID.

  // Returns the offset up to which these files restore the bucket.
  model::Offset end() const;
};

// Fails only if the storage does. `roots` outlives the call.
async::Task<Result<BucketFiles>> find_bucket_files(fs::FileSystem& files, async::EventLoop& loop,
                                                   const std::vector<std::string>& roots, BucketQuery query);

}  // namespace strom::server::backup
