// DerivedFilters: narrows the scans of one statement by its joins, its alternatives and its top-N. Design:
// docs/decisions/0118-derived-filters.md. Any thread, except that the calls of the runner come while no scan
// starts.
#pragma once

#include <atomic>
#include <mutex>

#include "scan/top_bound.h"
#include "sql/direct/direct_scans.h"
#include "sql/query_shape.h"

namespace strom::sql {

// Whether a result of DerivedFilters::join_filter() says that the other side has no row.
bool matches_nothing(const format::AllOf& joined);

class DerivedFilters {
 public:
  explicit DerivedFilters(SqlCatalog& catalog) : catalog_(catalog) {}

  // These six are for the runner. It sets the shape after the first binding.
  void begin_statement();
  void set_shape(QueryShape shape);
  const std::optional<TopShape>& top() const { return shape_.top; }
  // Whether the last run has seen only the first rows of its table. It must then return a full page.
  bool is_bounded() const { return stored_rows_.has_value(); }
  // Unless it is null, the scan adds its rows to this number instead of returning them, and the runner adds
  // it to the result. DuckDB would take 10 ms to count 40 million.
  const std::shared_ptr<std::atomic<int64_t>>& counted_rows() const { return counted_rows_; }
  // Lets the next run see more rows, and finally all.
  void widen();

  // Call it for each scan of a table's current rows that is bound. `filters` is filled in later.
  void note_scan(const TableReference& reference, std::shared_ptr<const PushedFilters> filters);

  // The conditions that joins put on the keys or indexes of the scan that has these filters. It reads the
  // other tables, at the statement's cut, so the filters must be known. The result has no parts if there are
  // none.
  Result<format::AllOf> join_filter(const model::TablePath& table, const PushedFilters* filters);
  // Whether some scan of the table has such conditions.
  Result<bool> is_joined_by_key(const model::TablePath& table);
  // A condition on the primary key that the filter implies, if that has alternatives which each name keys or
  // fit an index. It reads their keys at the statement's cut. The result has no parts otherwise.
  Result<format::AllOf> keys_of_alternatives(const TableReference& reference,
                                             const format::Predicate& filter);
  // Whether the statement's top-N sorts this table by a column of an ordered index.
  bool has_indexed_top(const model::TableInfo& table);
  // Adds the bound of a top-N to the request's filter, and returns the condition that the scan must apply.
  std::optional<format::Predicate> bound(scan::ScanRequest& request);

 private:
  struct BoundTable {
    TableReference reference;
    std::vector<std::shared_ptr<const PushedFilters>> filters = {};  // one for each mention in each binding
  };
  struct Scan {
    Mention mention;
    const TableReference* reference;
    format::Predicate filter;  // its own
    std::optional<format::AllOf> joined = std::nullopt;
  };
  using Values = std::optional<std::vector<format::Value>>;

  void list_joined_scans();
  Scan& scan_of(const Mention& mention);
  Result<bool> names_keys(const model::TableInfo& table, format::Predicate filter);
  bool can_use(const Scan& scan, size_t column) const;
  Result<format::AllOf> derive(Scan& scan, std::vector<Mention> path);
  Result<Values> read_values(const JoinLink& link, const std::vector<Mention>& path);
  Result<Values> distinct_values(const TableReference& source, const format::Predicate& filter,
                                 size_t position, const model::DataType& as);

  SqlCatalog& catalog_;
  std::mutex mutex_;  // guards the rest
  QueryShape shape_;
  std::map<model::TablePath, BoundTable> tables_;
  std::vector<Scan> scans_;  // those that are joined
  std::shared_ptr<std::atomic<int64_t>> counted_rows_;
  int64_t wanted_rows_ = 0;
  int attempts_ = 0;
  std::optional<int64_t> stored_rows_;
};

}  // namespace strom::sql
