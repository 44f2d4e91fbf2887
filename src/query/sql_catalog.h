// SqlCatalog: resolves the table names of one statement at a time, and keeps what DuckDB's callbacks share.
// Any thread except the connection's loop.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "model/table_info.h"
#include "query/source.h"

namespace strom::query {

class SqlCatalog {
 public:
  SqlCatalog(const Source& source, std::string database) : source_(source), database_(std::move(database)) {}

  const Source& source() const { return source_; }
  const std::string& database() const { return database_; }
  std::atomic<bool>& cancelled() { return cancelled_; }

  // Forgets the tables and the failure of the previous statement.
  void begin_statement();

  // The table with this name or, if there is none, with this name in another case.
  Result<std::optional<model::TableInfo>> find(const model::TablePath& path);
  // See estimate_table_rows(). It orders joins, so it is only fetched if the statement has named several
  // tables, and then once.
  Result<std::optional<int64_t>> estimate_rows(const model::TableInfo& table);
  // Those that the user may describe, or of which they may describe a table.
  Result<std::vector<std::string>> databases() const;
  // Of one database, or of all.
  Result<std::vector<model::TablePath>> list(const std::optional<std::string>& database) const;

  // Keeps the first error of a callback, which DuckDB would pass on only as text.
  void fail(const Error& error);
  // The better explanation of an error that DuckDB returned.
  Error explain(Error error);

 private:
  Result<std::optional<model::TableInfo>> fetch(const model::TablePath& path) const;

  const Source& source_;
  const std::string database_;
  std::atomic<bool> cancelled_ = false;
  std::mutex mutex_;
  std::map<model::TablePath, model::TableInfo> tables_;
  std::map<model::TablePath, std::optional<int64_t>> estimates_;
  std::optional<model::TablePath> missing_;
  std::optional<Error> failure_;
};

}  // namespace strom::query
