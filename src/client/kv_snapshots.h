// Where the latest KV snapshots of a primary-key table are in remote storage. No lease is taken, so the
// cluster may delete their files at any time. Lives on: the connection's loop. Format:
// docs/formats/kv-snapshot.md.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

struct LatestKvSnapshot {
  int64_t id = 0;
  model::Offset log_offset;  // The changelog continues here.
};

struct KvSnapshotFile {
  std::string uri;
  std::string name;  // in the directory of the KV store
};

// Buckets without a snapshot are left out.
async::Task<Result<std::map<model::TableBucket, LatestKvSnapshot>>> latest_kv_snapshots(
    Connection& connection, model::PhysicalTablePath path, async::Deadline deadline);

// kCorruptMessage if a name would leave the directory.
async::Task<Result<std::vector<KvSnapshotFile>>> kv_snapshot_files(Connection& connection,
                                                                   model::TableBucket bucket,
                                                                   int64_t snapshot,
                                                                   async::Deadline deadline);

}  // namespace strom::client
