// KvSnapshot: a snapshot of the state of a bucket of a primary-key table: its files in the remote directory,
// and what they hold. As a document it lies beside the files and is committed through the coordinator.
// Values, any thread. Written down in docs/formats/kv-snapshot.md. Upstream counterpart:
// kv/snapshot/CompletedSnapshot.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/ids.h"
#include "model/table_bucket.h"

namespace strom::model {

struct KvSnapshotFile {
  std::string path;  // URI
  uint64_t size = 0;
  std::string local_name;                         // as the store calls it: 000012.sst, CURRENT, …
  std::optional<uint32_t> crc32c = std::nullopt;  // not told by Java servers

  // The last part of `path`, a UUID. It identifies the file, also after remote.data.dir has moved.
  std::string remote_name() const { return path.substr(path.rfind('/') + 1); }
  friend bool operator==(const KvSnapshotFile&, const KvSnapshotFile&) = default;
};

// Ids of an auto-increment column that were reserved and not used.
struct KvSnapshotIds {
  int32_t column_id = 0;
  int64_t start = 0;
  int64_t end = 0;  // inclusive; below `start` when there is none
  friend bool operator==(const KvSnapshotIds&, const KvSnapshotIds&) = default;
};

struct KvSnapshot {
  TableBucket bucket;
  int64_t id = 0;
  std::string location;                   // URI of the snapshot's own directory
  std::vector<KvSnapshotFile> shared;     // sorted tables, which later snapshots refer to as well
  std::vector<KvSnapshotFile> exclusive;  // all others
  uint64_t incremental_bytes = 0;         // that this snapshot added
  Offset log_offset;                      // the changelog goes on from here
  std::optional<int64_t> row_count;
  std::vector<KvSnapshotIds> ids;
  SchemaId widened_to{1};           // no row has a narrower column type than this schema
  bool tagged_values = false;       // table.kv.value-layout-version is 2
  Timestamp purged = kNoTimestamp;  // See kv::StateMark.
  std::optional<Timestamp> last_commit_time = std::nullopt;  // of the change before `log_offset`

  std::vector<KvSnapshotFile> files() const;  // shared and exclusive
  uint64_t total_bytes() const;               // of all files that it refers to
  // URI of the document.
  std::string document() const;

  std::string to_json() const;
  // For storage: with a checksum of the text, which parse_json() verifies.
  std::string to_checksummed_json() const;
  static Result<KvSnapshot> parse_json(std::string_view json);  // kCorruptRecord
  friend bool operator==(const KvSnapshot&, const KvSnapshot&) = default;
};

}  // namespace strom::model
