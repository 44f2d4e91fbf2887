// Garbage: remote files of something that is gone: a snapshot that nobody needs any more, a dropped table, a
// lease that ended. It is written into a node of its own in the commit that ends the thing, and removed when
// the files are deleted, so that no failure and no restart leaves them. Strom's own; Fluss forgets them.
// Values, any thread. Written down in docs/formats/nodes.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "model/bucket_numbers.h"

namespace strom::model {

// A snapshot: its own directory, and those shared files that no other snapshot of the bucket refers to.
struct SnapshotGarbage {
  TableBucket bucket;
  int64_t id = 0;
  std::string metadata_path;  // URI of the KvSnapshot document
  // This is set if an accepted loss has discarded the snapshot. Its files stay until then.
  Timestamp not_before = kNoTimestamp;
  friend bool operator==(const SnapshotGarbage&, const SnapshotGarbage&) = default;
};
// All snapshots of a dropped table or partition, once its replicas are gone.
struct TableGarbage {
  TableId table;
  std::optional<PartitionId> partition;  // nothing: the whole table
  std::vector<std::string> directories;  // URIs; several when remote.data.dir was changed
  // These are set while a table is restored from a backup copy.
  Timestamp not_before = kNoTimestamp;
  std::string attempt = {};
  PartitionId first_partition = {};
  friend bool operator==(const TableGarbage&, const TableGarbage&) = default;
};
// Files of a lease or a producer that its node does not name.
struct NumbersGarbage {
  NumbersKind kind = NumbersKind::kLease;
  std::string owner;  // the id of the lease or the producer
  friend bool operator==(const NumbersGarbage&, const NumbersGarbage&) = default;
};
using Garbage = std::variant<SnapshotGarbage, TableGarbage, NumbersGarbage>;

// The last part of its node's path, which no other garbage has: "snapshot-7-p3-b1-12", "table-7",
// "partition-3", "lease-ID", "producer-ID".
std::string garbage_name(const Garbage& garbage);
// The names of a bucket's snapshots, and no others, begin with this.
std::string snapshot_garbage_prefix(const TableBucket& bucket);
std::string garbage_to_json(const Garbage& garbage);
Result<Garbage> parse_garbage(std::string_view json);  // kUnknownServerError

}  // namespace strom::model
