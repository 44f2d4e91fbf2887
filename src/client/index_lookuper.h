// IndexLookuper: finds the rows of a primary-key table that have given values in the leading columns of a
// secondary index (model::table_indexes()). It asks every bucket, with one request per server and page.
//     IndexLookuper by_user(connection, table, index, {.columns = {...}});
//     IndexLookup lookup = STROM_CO_TRY(by_user.begin({{int64_t{7}}}));
//     while (!lookup.done()) use(STROM_CO_TRY(co_await by_user.next(lookup, deadline)));
// The result never depends on the state of the index: a server whose index is incomplete or missing scans the
// bucket. Each row comes once. Lives on: the connection's loop. Format: docs/formats/secondary-index.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/stored_rows.h"
#include "model/table_index.h"

namespace strom::client {

inline constexpr size_t kMaxIndexLookupValues = 16'384;

struct IndexLookupOptions {
  std::vector<model::Column> columns = {};  // of the table's schema, in the order of the rows; empty: all
  size_t page_bytes = 4 << 20;              // of the rows in one server's response
};

struct IndexBucket {
  model::PhysicalTablePath path;
  model::TableBucket id;
};

// Some values of one column. Both bounds are inclusive, and a null is open.
struct IndexRange {
  format::Value min = {};
  format::Value max = {};
  bool with_values = true;
  bool with_nulls = false;

  bool is_bounded() const { return !with_values || !min.is_null() || !max.is_null(); }
};

// A probe asks each bucket once, and no server scans for it. IndexLookup::scanned() then means that an index
// is incomplete, or that the probe has met more than `max_entries` in a bucket.
struct IndexProbe {
  // So many rows come from the start of each bucket's range, for each value and separately for the nulls, as
  // far as they fit into a page. With 0 the servers only count.
  size_t rows = 0;
  bool descending = false;  // from its end
  size_t max_entries = SIZE_MAX;
};

// The progress of one lookup. It holds nothing on the servers, so it may be abandoned.
class IndexLookup {
 public:
  bool done() const { return located_ && buckets_.empty(); }
  // Whether a server has scanned a bucket, because its index is incomplete or too many rows match.
  bool scanned() const { return scanned_; }
  // The bucket of each row that IndexLookuper::next() has returned last.
  const std::vector<model::TableBucket>& origins() const { return origins_; }

 private:
  friend class IndexLookuper;
  struct Bucket {
    IndexBucket where;
    std::optional<std::string> from_key = std::nullopt;  // absent before the first page
    bool scans = false;
    bool finished = false;
  };

  // The values by the bytes with which their entries start.
  std::multimap<std::string, format::RowValue> values_;
  std::vector<std::pair<std::string, std::string>> ranges_;  // of an ordered index, after each of those
  std::optional<IndexProbe> probe_;
  std::vector<Bucket> buckets_;
  std::vector<model::TableBucket> origins_;
  bool located_ = false;
  bool chosen_ = false;  // The caller has named the buckets.
  bool scanned_ = false;
};

class IndexLookuper {
 public:
  // Any number of lookups may run at once. It must outlive their calls, and needs no closing.
  IndexLookuper(Connection& connection, model::TableInfo table, model::TableIndex index,
                IndexLookupOptions options = {});

  const std::vector<model::Column>& columns() const { return columns_; }

  // Each of `values` has the same number of the index's leading columns, as values of their types. One with a
  // null matches nothing. Without `buckets`, all buckets of all partitions are asked. kCorruptRecord: the
  // values do not fit the index, or are more than kMaxIndexLookupValues.
  Result<IndexLookup> begin(const std::vector<format::RowValue>& values,
                            std::optional<std::vector<IndexBucket>> buckets = std::nullopt) const;
  // For an ordered index: the rows whose next column after the values is in the range. To name no leading
  // column, pass one empty row. The result may also have texts that share their first 256 bytes with a bound.
  Result<IndexLookup> begin_range(const std::vector<format::RowValue>& values, const IndexRange& range,
                                  std::optional<std::vector<IndexBucket>> buckets = std::nullopt,
                                  std::optional<IndexProbe> probe = std::nullopt) const;
  // The next rows, in no order; there may be none before the end. Failures that may pass are retried until
  // the deadline. kTableNotExist, also for a recreated table; kInvalidColumnProjection after a widening;
  // kPartitionNotExists only for chosen buckets. After an error the lookup cannot continue.
  async::Task<Result<std::vector<format::RowValue>>> next(IndexLookup& lookup, async::Deadline deadline);

 private:
  struct Round;
  Result<IndexLookup> begin_values(const std::vector<format::RowValue>& values, size_t least,
                                   std::optional<std::vector<IndexBucket>> buckets) const;
  async::Task<Status> locate(IndexLookup& lookup, async::Deadline deadline);
  async::Task<Status> route(Round& round, async::Deadline deadline);
  async::Task<Status> ask(Round& round, model::ServerId server, async::Deadline deadline);
  async::Task<Result<std::vector<format::RowValue>>> decode(Round& round, async::Deadline deadline);

  Connection& connection_;
  const model::TableInfo table_;
  const model::TableIndex index_;
  const std::vector<model::Column> columns_;
  const size_t page_bytes_;
  StoredRows rows_;  // They have `columns_`, and then the columns of the index.
};

}  // namespace strom::client
