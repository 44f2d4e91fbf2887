// ScanRequest: which rows and columns a union scan returns. A value.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/position.h"
#include "format/predicate.h"
#include "model/partition.h"
#include "model/table_info.h"

namespace strom::scan {

class Cut;

// A range of commit times, in milliseconds since 1970. Both bounds are inclusive.
struct TimeRange {
  int64_t first_ms = std::numeric_limits<int64_t>::min();
  int64_t last_ms = std::numeric_limits<int64_t>::max();

  bool operator==(const TimeRange&) const = default;
};

struct ScanRequest {
  model::TableInfo table;
  // Columns of the table, and the bucket, offset, timestamp and change columns of columnar/batch.h. Offset
  // and timestamp are null for rows that do not come from a log record.
  std::vector<std::string> columns = {};
  // There are no columns, and the plan will not be read with others. The servers' row counts may then
  // suffice.
  bool only_counted = false;
  // Used only to skip partitions, buckets and files: the caller must still filter the rows.
  format::Predicate filter = format::Predicate::all_of({});
  // Every wanted row also passes this one, in which each column that has a fold stands for its folded text.
  format::Predicate folded_filter = format::Predicate::all_of({});
  // The filter is right only for the files of this lake snapshot. With another, the scan loses its cut.
  std::optional<int64_t> filtered_snapshot = std::nullopt;
  // The name of an ordered index that is known to have few entries for the filter.
  std::string short_index = {};
  model::PartitionSpec partitions = {};  // empty: all
  std::set<int32_t> buckets = {};        // empty: all
  // Of a primary-key table: the changes that the servers hold, instead of the current rows.
  bool changelog = false;
  // Of a log or changelog. A negative offset counts back from the end of each bucket.
  client::Position from = client::Position::earliest();
  bool ordered = false;    // each bucket of a log is read by one cursor, in offset order
  bool resumable = false;  // UnionScan::resume() will be called

  // A column of a batch may be an Arrow dictionary or a narrow decimal, unlike in the scan's schema.
  bool compact = false;

  // Of a log or changelog: the wanted values of the timestamp column. Like `filter`, it is only used to skip
  // data, so the caller must still filter the rows.
  TimeRange timestamps = {};
  // These two also only skip data: the lowest wanted offset, and the system columns that no wanted row has a
  // null in.
  int64_t first_offset = 0;
  std::set<std::string> compared_columns = {};
  // The system columns that the caller's conditions depend on, without treating a null as a value.
  std::set<std::string> tested_columns = {};
  // The table as it was at the end of this millisecond since 1970; of a changelog, the changes up to then.
  // UnionScan::open() fails, and names the earliest possible time, if that cannot be reconstructed.
  std::optional<int64_t> as_of_ms = std::nullopt;
  // Reads the registered lake snapshot without the log after it, and needs no bucket leader.
  bool lake_only = false;
  // Reads the lake snapshot with this ID instead. It implies `lake_only`.
  std::optional<int64_t> lake_snapshot = std::nullopt;
  // Overrides table.kv.ttl.hide-expired, for a statement that removes rows from the lake.
  bool with_expired_rows = false;
  // Scans that share it read each bucket at the same offset. Not for a scan of the past, or a resumable one.
  std::shared_ptr<Cut> cut = nullptr;
};

// Whether the current rows of a lake table are only those of its KV stores.
inline bool hides_expired_rows(const model::TableInfo& table) {
  return table.options.kv_ttl && table.options.kv_ttl_hide_expired;
}

}  // namespace strom::scan
