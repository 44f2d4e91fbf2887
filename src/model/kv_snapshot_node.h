// KvSnapshotNode: what the metadata say of a snapshot of a bucket of a primary-key table: the node
// snapshots/ID of the bucket. The rest is in the document beside the snapshot's files (KvSnapshot). Values,
// any thread. Written down in docs/formats/nodes.md. Upstream counterpart: server/zk/data/BucketSnapshot.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/ids.h"

namespace strom::model {

struct KvSnapshotNode {
  int64_t id = 0;
  Offset log_offset;                // the changelog goes on from here
  std::string metadata_path;        // URI of the KvSnapshot document
  uint64_t bytes = 0;               // of all its files; 0 in nodes that Fluss wrote
  uint64_t added_bytes = 0;         // of those that no snapshot before it had; likewise
  SchemaId widened_to{1};           // see KvSnapshot
  Timestamp purged = kNoTimestamp;  // See kv::StateMark.

  std::string to_json() const;
  static Result<KvSnapshotNode> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const KvSnapshotNode&, const KvSnapshotNode&) = default;
};

}  // namespace strom::model
