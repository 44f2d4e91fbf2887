// SqlCatalog: resolves the table names of one statement at a time, and keeps what DuckDB's callbacks share.
// Any thread except the connection's loop.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/table_info.h"
#include "scan/cut.h"
#include "scan/source.h"
#include "sql/ingest_warnings.h"
#include "sql/sql_tokens.h"
#include "sql/table_reference.h"
#include "sql/views/session_views.h"
#include "sql/views/view_expander.h"

namespace strom::sql {

struct RetriedRows;

class SqlCatalog {
 public:
  // `expander` is given only by a ViewExpander, for its own catalog.
  SqlCatalog(const scan::Source& source, std::string database, ViewExpander* expander = nullptr)
      : source_(source), database_(std::move(database)), shared_expander_(expander) {}

  const scan::Source& source() const { return source_; }
  const std::string& database() const { return database_; }
  // Whether the last USE chose a catalog or schema of DuckDB. Unqualified names still reach database().
  bool uses_duckdb() const { return uses_duckdb_; }
  std::atomic<bool>& cancelled() { return cancelled_; }
  IngestWarnings& ingest_warnings() { return ingest_warnings_; }
  // These two are only for the engine's thread.
  ViewExpander& expander() { return shared_expander_ != nullptr ? *shared_expander_ : expander_; }
  SessionViews& session_views() { return session_views_; }

  // It is null except while a write evaluates rows again. Set it only while no query runs.
  RetriedRows* retried_rows() const { return retried_rows_; }
  void set_retried_rows(RetriedRows* rows) { retried_rows_ = rows; }

  // Forgets what belongs to the session of the previous request.
  void begin_request(std::string database);
  // Says that the request's SQL comes from the translator of PostgreSQL's dialect, which converts logical
  // types itself.
  void set_translated(std::string public_database) { public_database_ = std::move(public_database); }
  // Whether the SQL that names a table so takes the text of its logical types for plain text, or needs it
  // converted.
  bool is_unaware_of_types(const SqlName& name) const {
    return !public_database_ || parse_protected_name(name);
  }

  // Forgets the tables and the failure of the previous statement.
  void begin_statement();

  // The cut of the running query. These three are only for the engine's thread, while no query runs.
  const std::shared_ptr<scan::Cut>& cut() const { return cut_; }
  void set_cut(std::shared_ptr<scan::Cut> cut) {
    cut_ = std::move(cut);
    cut_->set_after(after_);
  }
  // It applies to the later cuts of the request; see scan::Cut::after().
  void set_after(std::string after) { cut_->set_after(after_ = std::move(after)); }
  // Exempts the target of UPDATE or DELETE from the cut, until the next statement.
  void read_newest(model::TablePath table, bool deletes) {
    newest_ = std::move(table);
    deletes_ = deletes;
  }
  bool deletes_from(const model::TablePath& table) const { return deletes_ && table == newest_; }
  // Both return null if the table is read without the cut. begin_scan() also counts a scan of it.
  std::shared_ptr<scan::Cut> cut_of(const TableReference& table) const;
  std::shared_ptr<scan::Cut> begin_scan(const TableReference& table) const;

  // These two apply USE, between statements.
  void use(std::string database);
  void use_duckdb() { uses_duckdb_ = true; }

  // Nullopt unless the name is `table`, `database.table` or `strom.database.table`.
  std::optional<model::TablePath> path_of(const SqlName& name) const;
  // The table that the name means, which may end in `$changelog` or `$lake`. Unless a table or a view has the
  // name, it may be that of a mirrored table in its source.
  Result<std::optional<TableReference>> reference(const SqlName& name);
  // The same for the text of TableReference::name(). A missing table is an error.
  Result<TableReference> require(const std::string& name);
  // Returns the table that find_name() selects.
  Result<std::optional<model::TableInfo>> find(const model::TablePath& path);
  // These two do for stored views what reference() and find() do for tables.
  Result<std::optional<model::NamedView>> view(const SqlName& name);
  Result<std::optional<model::NamedView>> find_view(const model::TablePath& path);
  // See estimate_table_rows(). It orders joins, so it is only fetched if the statement has named several
  // tables, and then once.
  Result<std::optional<int64_t>> estimate_rows(const model::TableInfo& table);
  // Those that the user may describe, or of which they may describe a table.
  Result<std::vector<std::string>> databases() const;
  // Returns the database that find_name() selects.
  Result<std::optional<std::string>> find_database(const std::string& name) const;
  // The tables and views that the user may describe, in all databases.
  Result<std::vector<model::TablePath>> tables() const;

  // Passes each text on only once per statement, which binds its tables several times.
  void warn(const std::string& text);
  // Returns true only for the session's first call with this column.
  bool is_first_use(const model::TablePath& table, const std::string& column);
  // Keeps the first error of a callback, which DuckDB would pass on only as text.
  void fail(const Error& error);
  // Keeps an error of the statement itself with its code, and returns it.
  Error refuse(Error error);
  // Call these before a statement is retried.
  void forget_failure();
  void forget_tables();
  // Keeps the tables' columns, but learns how far their refills are.
  void refresh_refills();
  // The better explanation of an error that DuckDB returned.
  Error explain(Error error);

 private:
  Result<std::optional<model::TableInfo>> fetch(const model::TablePath& path) const;
  Status fix_table(model::TableInfo& table);
  Result<std::optional<model::TableInfo>> find_mirror(const model::TablePath& written);
  Result<std::optional<model::NamedView>> fetch_view(const model::TablePath& path) const;

  const scan::Source& source_;
  std::string database_;
  ViewExpander* const shared_expander_;
  bool uses_duckdb_ = false;
  std::optional<std::string> public_database_;
  std::string after_;
  std::atomic<bool> cancelled_ = false;
  RetriedRows* retried_rows_ = nullptr;
  std::shared_ptr<scan::Cut> cut_ = std::make_shared<scan::Cut>();
  std::optional<model::TablePath> newest_;
  bool deletes_ = false;
  std::mutex mutex_;
  std::map<model::TablePath, model::TableInfo> tables_;
  std::map<model::TablePath, model::NamedView> views_;  // by their names and those that were asked for
  std::map<model::TablePath, std::optional<int64_t>> estimates_;
  std::map<model::TablePath, std::optional<model::TablePath>> mirrors_;  // by the names that were asked for
  std::set<std::pair<model::TablePath, std::string>> used_columns_;
  std::optional<model::TablePath> missing_;
  std::optional<Error> failure_;
  std::set<std::string> warnings_;
  IngestWarnings ingest_warnings_{source_};
  SessionViews session_views_{source_};
  ViewExpander expander_{source_, *this};
};

}  // namespace strom::sql
