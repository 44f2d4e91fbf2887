// The rows of a lake table as change batches (columnar/batch.h), and where they came from. Blocks; any thread
// except a loop.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "columnar/lake_table.h"
#include "format/change_type.h"

namespace strom::tier {

using RowConsumer = std::function<Status(const columnar::Batch&)>;

// The system columns of a change batch, which outlives this. A lake row without one has -1 there.
struct RowPlaces {
  explicit RowPlaces(const arrow::RecordBatch& changes);
  std::span<const int32_t> buckets;
  std::span<const int64_t> offsets;
  std::span<const int64_t> timestamps;
  std::span<const int8_t> changes;
};

// The offset that a row has in a change batch if the lake has none for it. Rows of a KV scan have -1.
inline constexpr int64_t kAbsentOffset = -2;

// Hands over the split's rows as inserts or appends.
Status read_lake_rows(const model::TableInfo& table, const columnar::Split& split,
                      const RowConsumer& consume);
// Hands over the stream's batches that have rows.
Status read_all(columnar::BatchStream stream, const RowConsumer& consume);
// Whether any row has an offset. Fluss 1.0 creates lake tables without the system columns.
Result<bool> has_offsets(const std::vector<columnar::Split>& splits);
// By the name of their partition.
Result<std::map<std::string, std::vector<columnar::Split>>> splits_by_partition(
    const model::TableInfo& table, std::vector<columnar::Split> splits);

// The rows for which `wanted`, which is called in order, returns true.
Result<columnar::Batch> rows_where(const columnar::Batch& rows, const std::function<bool(size_t)>& wanted);
// The change batch with all its rows turned into deletes.
Result<columnar::Batch> as_deletes(const columnar::Batch& changes);
// A hash of each row's own columns that is the same in the log and in the lake.
Result<std::vector<uint64_t>> content_hashes(const model::TableInfo& table, const arrow::RecordBatch& rows);

// Tells the lake rows of a primary-key bucket that its KV store must have, unless their key was deleted, from
// those of other engines and those that the row TTL may have removed.
class StateExpectation {
 public:
  // `with_offsets`: see has_offsets(). `tiered` is the first offset that the lake lacked.
  StateExpectation(const model::TableInfo& table, bool with_offsets, int64_t tiered, int64_t now_ms);

  bool was_tiered(int64_t offset, int64_t timestamp) const;
  bool expects(int64_t offset, int64_t timestamp) const;
  // Fails if an expected row may have expired by this time, when the KV store has been read.
  Status check_still_valid(int64_t now_ms) const;

 private:
  const bool with_offsets_;
  const int64_t tiered_;
  int64_t oldest_alive_ = INT64_MIN;  // the timestamp from which rows outlive the row TTL for long enough
  int64_t valid_until_ = INT64_MAX;
  mutable bool has_expected_ = false;
};

}  // namespace strom::tier
