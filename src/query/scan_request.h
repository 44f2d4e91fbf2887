// ScanRequest: which rows and columns a union scan returns. A value.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/position.h"
#include "format/predicate.h"
#include "model/partition.h"
#include "model/table_info.h"

namespace strom::query {

struct ScanRequest {
  model::TableInfo table;
  // Columns of the table, and the bucket, offset, timestamp and change columns of columnar/batch.h. Offset
  // and timestamp are null for rows that do not come from a log record.
  std::vector<std::string> columns = {};
  // Used only to skip partitions, buckets and files: the caller must still filter the rows.
  format::Predicate filter = format::Predicate::all_of({});
  model::PartitionSpec partitions = {};  // empty: all
  std::set<int32_t> buckets = {};        // empty: all
  // Of a primary-key table: the changes that the servers hold, instead of the current rows.
  bool changelog = false;
  // Of a log or changelog. A negative offset counts back from the end of each bucket.
  client::Position from = client::Position::earliest();
  bool ordered = false;    // each bucket of a log is read by one cursor, in offset order
  bool resumable = false;  // UnionScan::resume() will be called
};

}  // namespace strom::query
