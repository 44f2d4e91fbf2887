// Chooses the buckets of a RowQuery, and finds its start in each. Lives on: the HTTP loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "http/api/log_window.h"
#include "http/api/row_query.h"

namespace strom::http {

struct BucketLog {
  LogRange all;  // the readable offsets
  model::Offset local_start;
  model::Offset position;  // all.from <= position <= all.to
  std::optional<std::string> partition_name;
  int64_t record_bytes = 1;  // on average
};

struct LogStart {
  Cursor cursor;
  std::vector<BucketLog> logs;  // the cursor's buckets that can be read now, in its order
  size_t omitted_buckets = 0;   // The cursor has no room for these.
  bool hides_records = false;   // The parameter `removed` has left some out.
  size_t dropped_buckets = 0;   // The cursor keeps these only to stay full.

  bool is_complete() const { return logs.size() + dropped_buckets == cursor.next.size(); }
};

// Explains in call.missing which records are left out. A seek to an offset or a time fails if a bucket is
// unreachable, because a cursor could not hold its position.
async::Task<Result<LogStart>> seek_log(ApiCall& call, const model::TableInfo& table, const RowQuery& query);

}  // namespace strom::http
