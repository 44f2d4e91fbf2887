#include "sql/sql_catalog.h"

#include "client/own_rights.h"
#include "client/source_tables.h"
#include "client/views.h"
#include "scan/row_estimate.h"
#include "scan/source_commit.h"
#include "sql/duckdb_api.h"
#include "sql/query_errors.h"
#include "sql/sql_engine.h"

namespace strom::sql {

using async::Deadline;
using client::Admin;
using model::TableInfo;
using model::TablePath;

namespace {

Result<std::vector<std::string>> database_names(const scan::Source& source) {
  return source.ask(
      [&](Admin&, Deadline until) { return client::visible_databases(source.connection, until); });
}

Result<std::vector<std::string>> table_names(const scan::Source& source, const std::string& database) {
  return source.ask(&Admin::list_tables, database);
}

Result<std::vector<std::string>> view_names(const scan::Source& source, const std::string& database) {
  return source.ask(
      [&](Admin&, Deadline until) { return client::list_view_names(source.connection, database, until); });
}

}  // namespace

void SqlCatalog::begin_request(std::string database) {
  use(std::move(database));
  public_database_.reset();
  used_columns_.clear();
  begin_statement();
  ingest_warnings_.forget_tables();
}

void SqlCatalog::begin_statement() {
  ingest_warnings_.begin_statement();
  expander_.begin_statement();
  const std::lock_guard lock(mutex_);
  tables_.clear();
  views_.clear();
  estimates_.clear();
  mirrors_.clear();
  missing_.reset();
  failure_.reset();
  warnings_.clear();
  set_cut(std::make_shared<scan::Cut>());
  newest_.reset();
  cancelled_ = false;
}

std::shared_ptr<scan::Cut> SqlCatalog::cut_of(const TableReference& table) const {
  const TablePath& path = table.table().path;
  if (table.travels() || path == newest_) return nullptr;
  if (ingest_warnings_.has_warned(path)) cut_->use_of(path).has_pipeline_warning = true;
  return cut_;
}

std::shared_ptr<scan::Cut> SqlCatalog::begin_scan(const TableReference& table) const {
  ++cut_->use_of(table.table().path).scans;
  return cut_of(table);
}

// A transaction keeps the columns that it first saw. Its scans fail if one of them has changed.
Status SqlCatalog::fix_table(TableInfo& table) {
  using Fact = scan::Cut::Fact;
  const std::string name = table.path.to_string();
  if (cut_->fix(Fact::kTableId, name, table.table_id.value) != table.table_id.value)
    return cut_->lose(table.path, "it was dropped since");
  if (table.created.value > cut_->past_ms().value_or(INT64_MAX))
    return cut_->lose(table.path, "it was created since");
  const model::SchemaId id(static_cast<int32_t>(cut_->fix(Fact::kSchemaId, name, table.schema_id.value)));
  if (id == table.schema_id) return {};
  model::Schema first = STROM_TRY(source_.ask(&Admin::schema, table.path, std::optional(id))).schema;
  const auto is_same = [](const model::Column& a, const model::Column& b) {
    return a.id == b.id && a.type == b.type;
  };
  if (std::ranges::mismatch(first.columns(), table.schema.columns(), is_same).in1 != first.columns().end())
    return cut_->lose(table.path, "a column has changed since");
  table.schema = std::move(first);
  table.schema_id = id;
  return {};
}

void SqlCatalog::use(std::string database) {
  database_ = std::move(database);
  uses_duckdb_ = false;
}

std::optional<TablePath> SqlCatalog::path_of(const SqlName& name) const {
  if (name.size() == 1) return TablePath{database_, name[0]};
  if (name.size() == 2) return TablePath{name[0], name[1]};
  if (name.size() == 3 && equal_ignoring_case(name[0], kCatalogName)) return TablePath{name[1], name[2]};
  return parse_protected_name(name);
}

Result<std::optional<TableReference>> SqlCatalog::reference(const SqlName& name) {
  std::optional<TablePath> path = path_of(name);
  if (!path) return std::optional<TableReference>();
  const TableReference::View view = TableReference::take_suffix(path->table);
  auto found = find(*path);
  const bool may_be_file = name.size() == 1 && name.front().find_first_of("./") != std::string::npos;
  if (!parse_protected_name(name) && !may_be_file &&
      (found.ok() ? !found->has_value() : found.code() == ErrorCode::kAuthorization)) {
    if (auto mirror = find_mirror(*path); !mirror.ok() || mirror->has_value()) found = std::move(mirror);
  }
  if (found.code() == kQueryInvalid) return refuse(found.error());
  std::optional<TableInfo> table = STROM_TRY(std::move(found));
  if (!table) return std::optional<TableReference>();
  return std::optional(STROM_TRY(TableReference::make(*std::move(table), view)));
}

Result<std::optional<TableInfo>> SqlCatalog::find_mirror(const TablePath& written) {
  const std::string home = public_database_.value_or(database_);
  // Here a table would have the name itself.
  if (written.database == home && written.validate().ok()) return std::optional<TableInfo>();
  std::unique_lock lock(mutex_);
  auto known = mirrors_.find(written);
  if (known == mirrors_.end()) {
    const auto table = STROM_TRY(source_.ask([&](Admin&, Deadline until) {
      return client::find_by_source_name(source_.connection, home, written, until);
    }));
    lock.unlock();
    const auto view = table ? find_view(written) : std::optional<model::NamedView>();
    if (!view.ok() && view.code() != ErrorCode::kAuthorization) return view.error();
    lock.lock();
    known =
        mirrors_.emplace(written, table && !(view.ok() && *view) ? std::optional(table->path) : std::nullopt)
            .first;
  }
  const std::optional<TablePath> target = known->second;
  if (!target) return std::optional<TableInfo>();
  if (missing_ == written) missing_.reset();
  lock.unlock();
  return find(*target);
}

Result<TableReference> SqlCatalog::require(const std::string& name) {
  const size_t dot = name.find('.');
  if (dot == std::string::npos) return make_error(kQueryInvalid, "expected database.table, found {}", name);
  auto found = STROM_TRY(reference({name.substr(0, dot), name.substr(dot + 1)}));
  if (!found) return make_error(kQueryInvalid, "table {} does not exist", name);
  return *std::move(found);
}

Result<std::optional<TableInfo>> SqlCatalog::fetch(const TablePath& path) const {
  if (shared_expander_ != nullptr && shared_expander_->reader() != nullptr)
    return shared_expander_->reader()->find(path);
  const auto get = [&](const TablePath& exact) { return source_.ask(&Admin::table, exact); };
  auto table = get(path);
  const bool denied = table.code() == ErrorCode::kAuthorization;  // as is a name in the wrong case
  if (!denied && table.code() != ErrorCode::kTableNotExist && table.code() != ErrorCode::kDatabaseNotExist) {
    return std::optional(STROM_TRY(std::move(table)));
  }
  const std::vector<std::string> databases = STROM_TRY(database_names(source_));
  const auto database = STROM_TRY(find_name(databases, path.database));
  std::vector<std::string> names;
  if (database) names = STROM_TRY(table_names(source_, *database));
  const auto name = STROM_TRY(find_name(names, path.table));
  if (name) return std::optional(STROM_TRY(get({*database, *name})));
  if (denied && !(database && STROM_TRY(find_name(STROM_TRY(view_names(source_, *database)), path.table))))
    return table.error();
  return std::optional<TableInfo>();
}

Result<std::optional<model::NamedView>> SqlCatalog::fetch_view(const TablePath& path) const {
  using Found = std::optional<model::NamedView>;
  const auto get = [&](const TablePath& exact) -> Result<Found> {
    auto stored = STROM_TRY(source_.ask(
        [&](Admin&, Deadline until) { return client::get_view(source_.connection, exact, until); }));
    return stored ? Found(model::NamedView{exact, *std::move(stored)}) : Found();
  };
  Result<Found> exact = get(path);
  if (exact.ok() ? exact->has_value() : exact.code() != ErrorCode::kAuthorization) return exact;
  const auto database = STROM_TRY(find_name(STROM_TRY(database_names(source_)), path.database));
  if (!database) return exact;
  const auto name = STROM_TRY(find_name(STROM_TRY(view_names(source_, *database)), path.table));
  if (!name) return exact;
  return get({*database, *name});
}

Result<std::optional<model::NamedView>> SqlCatalog::view(const SqlName& name) {
  const std::optional<TablePath> path = path_of(name);
  if (!path) return std::optional<model::NamedView>();
  return find_view(*path);
}

Result<std::optional<model::NamedView>> SqlCatalog::find_view(const TablePath& path) {
  if (!path.validate().ok()) return std::optional<model::NamedView>();
  const std::lock_guard lock(mutex_);
  if (const auto known = views_.find(path); known != views_.end()) return std::optional(known->second);
  std::optional<model::NamedView> found = STROM_TRY(fetch_view(path));
  if (!found) return found;
  views_.emplace(path, *found);
  views_.emplace(found->path, *found);
  if (missing_ == path) missing_.reset();
  return found;
}

Result<std::optional<TableInfo>> SqlCatalog::find(const TablePath& path) {
  if (!path.validate().ok()) return std::optional<TableInfo>();
  const std::lock_guard lock(mutex_);
  if (const auto known = tables_.find(path); known != tables_.end()) return std::optional(known->second);
  if (views_.contains(path)) return std::optional<TableInfo>();
  std::optional<TableInfo> table = STROM_TRY(fetch(path));
  if (table && !after_.empty() && table->custom_properties.contains(model::kSourceNameKey)) {
    // The awaited commit may have changed its columns.
    STROM_TRY(scan::await_source_commit(source_, *table, after_, cancelled_));
    table = STROM_TRY(fetch(path));
  }
  if (table) {
    if (cut_->is_transaction()) STROM_TRY(fix_table(*table));
    tables_.emplace(table->path, *table);
  } else {
    missing_ = path;
  }
  return table;
}

Result<std::optional<int64_t>> SqlCatalog::estimate_rows(const TableInfo& table) {
  {
    const std::lock_guard lock(mutex_);
    if (tables_.size() < 2) return std::optional<int64_t>();
    if (const auto known = estimates_.find(table.path); known != estimates_.end()) return known->second;
  }
  const std::optional<int64_t> rows = scan::estimate_table_rows(source_, table);
  const std::lock_guard lock(mutex_);
  return estimates_[table.path] = rows;
}

Result<std::vector<std::string>> SqlCatalog::databases() const { return database_names(source_); }

Result<std::optional<std::string>> SqlCatalog::find_database(const std::string& name) const {
  return find_name(STROM_TRY(database_names(source_)), name);
}

Result<std::vector<TablePath>> SqlCatalog::tables() const {
  std::vector<TablePath> paths;
  for (const std::string& name : STROM_TRY(database_names(source_))) {
    auto tables = table_names(source_, name);
    // The database may have been dropped, or the right to describe it revoked, since it was listed.
    if (tables.code() == ErrorCode::kDatabaseNotExist || tables.code() == ErrorCode::kAuthorization) continue;
    for (std::string& table : STROM_TRY(std::move(tables))) paths.push_back({name, std::move(table)});
    auto views = view_names(source_, name);
    if (views.code() == ErrorCode::kDatabaseNotExist) continue;
    for (std::string& one : STROM_TRY(std::move(views))) paths.push_back({name, std::move(one)});
  }
  return paths;
}

void SqlCatalog::warn(const std::string& text) {
  const std::lock_guard lock(mutex_);
  if (source_.warn && warnings_.insert(text).second) source_.warn(text);
}

bool SqlCatalog::is_first_use(const TablePath& table, const std::string& column) {
  const std::lock_guard lock(mutex_);
  return used_columns_.emplace(table, column).second;
}

void SqlCatalog::fail(const Error& error) { refuse(query_failure(error)); }

Error SqlCatalog::refuse(Error error) {
  const std::lock_guard lock(mutex_);
  if (!failure_) failure_ = error;
  return error;
}

void SqlCatalog::forget_failure() {
  const std::lock_guard lock(mutex_);
  failure_.reset();
}

void SqlCatalog::forget_tables() {
  expander_.begin_statement();
  const std::lock_guard lock(mutex_);
  tables_.clear();
}

void SqlCatalog::refresh_refills() {
  const std::lock_guard lock(mutex_);
  for (auto& [path, table] : tables_) {
    if (const auto now = source_.ask(&Admin::table, path); now.ok()) table.adopt_refill(*now);
  }
}

Error SqlCatalog::explain(Error error) {
  const std::lock_guard lock(mutex_);
  if (cancelled_) return {kQueryInterrupted, "the query was cancelled"};
  if (failure_) return *failure_;
  if (missing_ && is_catalog_error_about(error, missing_->table)) {
    return make_error(kQueryInvalid, "table {} does not exist; SHOW ALL TABLES lists the tables", *missing_);
  }
  return error;
}

}  // namespace strom::sql
