// Which lake snapshot covers which log offsets, and the state of a table's tiering. Values, any thread.
// Written down in docs/formats/nodes.md. Upstream counterpart: server/zk/data/lake.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/ids.h"
#include "model/table_bucket.h"

namespace strom::model {

// The first offset that the lake lacks, by bucket. A bucket that was never tiered has no entry.
using LakeOffsets = std::map<TableBucket, Offset>;

struct LakeSnapshot {
  TableId table;
  int64_t id = 0;  // not ordered: Iceberg's are random
  LakeOffsets offsets;
};

// The file that the `fluss-offsets` property of a lake snapshot names.
struct LakeOffsetsFile {
  TableId table;
  LakeOffsets offsets;

  // Both fail with kUnknownServerError.
  Result<std::string> to_json() const;
  static Result<LakeOffsetsFile> parse_json(std::string_view json);
};

struct LakeTableSize {
  int64_t bytes = 0;
  int64_t rows = 0;
  friend bool operator==(const LakeTableSize&, const LakeTableSize&) = default;
};

// As on the wire.
enum class TieringState : int32_t {
  kScheduled = 0,  // waits for its freshness interval
  kPending = 1,    // due, waits for a worker
  kTiering = 2,
  kFailed = 3,  // waits for its backoff
};
std::string_view to_string(TieringState state);  // "scheduled", ...

}  // namespace strom::model
