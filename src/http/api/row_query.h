// The parameters of the routes that read rows. Lives on: the HTTP loop.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "format/predicate.h"
#include "http/api/call.h"
#include "http/api/cursor.h"

namespace strom::http {

// A request examines no further records after this time.
inline constexpr async::Duration kMaxScanTime = std::chrono::seconds(1);

// Parses the `key` parameters, one per column.
Result<format::RowValue> parse_key(const Request& request, const std::vector<model::Column>& columns);
// Parses `where`, for rows of the table's current schema.
Result<std::optional<format::Predicate>> parse_where(const ApiCall& call, const model::TableInfo& table);
Result<int64_t> parse_max_scanned(const ApiCall& call);

// Returns, for a prefix of `rows`, how each is shown, or null for one that does not match. The prefix is not
// empty, and may end once it has `limit` matches.
using RowSelector =
    std::function<async::Task<Result<std::vector<Json>>>(std::vector<format::RowValue> rows, size_t limit)>;

// What a request of the route `rows` asks for.
struct RowQuery {
  enum class Start { kNewest, kOldest, kOffset, kTime, kAfterCursor, kBeforeCursor };

  Start start = Start::kNewest;
  int64_t offset_or_time = 0;
  Cursor cursor;  // In a first request, it has only the table, the partition and the bucket.
  std::optional<format::Predicate> filter;
  RowSelector selector;  // If it is set, it replaces `filter`.
  bool selector_filters = false;
  bool by_key = false;
  int64_t limit = 0;
  int64_t max_scanned = 0;

  bool filters() const { return filter || selector_filters; }
  bool forwards() const { return start != Start::kNewest && start != Start::kBeforeCursor; }
  bool continues() const { return start == Start::kAfterCursor || start == Start::kBeforeCursor; }
};

// Parses all but `where` and `key`.
Result<RowQuery> parse_row_range(ApiCall& call, const model::TableInfo& table);
async::Task<Result<RowQuery>> parse_row_query(ApiCall& call, const model::TableInfo& table);

}  // namespace strom::http
