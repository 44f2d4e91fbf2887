#include "sql/write/index_statements.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "async/backoff.h"
#include "base/display_text.h"
#include "client/index_status.h"
#include "model/table_index.h"
#include "scan/pruning.h"
#include "sql/write/row_statements.h"
#include "sql/write/write_control.h"
#include "sql/write/write_plan.h"
#include "sql/write/write_target.h"

namespace strom::sql {

namespace {

constexpr async::RetryPolicy kIndexBuildPolls{.first = Millis(10), .longest = Millis(500)};
// A sandbox has a time limit of its own, after which the statement would seem to have failed.
constexpr Millis kSandboxIndexWait{10'000};

void warn_of_index(StatementContext& context, const std::string& text) {
  if (const scan::Source& source = context.catalog().source(); source.warn) source.warn(text);
}

// Returns the key of its property. An exact match of the name takes precedence.
std::optional<std::string> existing_index(const model::TableInfo& table, const std::string& name) {
  std::optional<std::string> found;
  for (const auto& [key, value] : table.properties) {
    if (!model::is_index_key(key)) continue;
    if (model::index_name_in(key) == name) return key;
    if (!found && equal_ignoring_case(model::index_name_in(key), name)) found = key;
  }
  return found;
}

// Returns TABLE_COLUMNS_idx, as PostgreSQL does, with a number if that is taken.
std::string default_index_name(const model::TableInfo& table, const std::vector<std::string>& columns) {
  std::string stem = fmt::format("{}_{}", table.path.table, fmt::join(columns, "_"));
  std::ranges::replace_if(
      stem, [](char c) { return c < '0' || (c > '9' && c < 'A') || (c > 'Z' && c < 'a') || c > 'z'; }, '_');
  stem.resize(std::min(stem.size(), model::kMaxIndexNameBytes - std::string_view("_idx99").size()));
  std::string name = stem + "_idx";
  for (int number = 1; existing_index(table, name); ++number) name = fmt::format("{}_idx{}", stem, number);
  return name;
}

Result<bool> is_duckdb_index(StatementContext& context, const std::string& name) {
  if (context.options().sandbox) return false;
  const WithoutParameters plain(context);
  const std::string count = STROM_TRY(query_string(
      context,
      fmt::format("SELECT count(*)::VARCHAR FROM duckdb_indexes() WHERE lower(index_name) = lower({})",
                  string_literal(name))));
  return count != "0";
}

Result<std::vector<model::TableInfo>> tables_with_index(SqlCatalog& catalog, const model::TablePath& index) {
  std::vector<model::TableInfo> tables;
  const std::optional<std::string> database = STROM_TRY(find_target_database(catalog, index.database));
  if (!database) return tables;
  const auto names = catalog.source().ask(&client::Admin::list_tables, *database);
  if (!names.ok()) return query_failure(names.error());
  for (const std::string& name : *names) {
    STROM_TRY((WriteControl{catalog.source(), &catalog.cancelled()}).check_running());
    auto table = catalog.source().ask(&client::Admin::table, model::TablePath{*database, name});
    if (table.code() == ErrorCode::kTableNotExist) continue;
    if (!table.ok()) return query_failure(table.error());
    if (existing_index(*table, index.table)) tables.push_back(*std::move(table));
  }
  return tables;
}

Status set_index_property(const scan::Source& source, const model::TableInfo& table,
                          const client::PropertyChange& change) {
  const Status status = source.ask(&client::Admin::alter_table, table.path, std::vector{change});
  return status.ok() ? status : write_failure(status.error());
}

// `table` has only the new index.
async::Task<Status> await_index_build(client::Connection* connection, const model::TableInfo* table,
                                      async::Deadline deadline) {
  async::Backoff backoff(kIndexBuildPolls);
  do {
    const auto statuses = co_await client::index_status(*connection, *table, std::nullopt, deadline);
    if (statuses.ok() && statuses->front().is_complete()) co_return Status();
  } while (co_await connection->pause(backoff.next(connection->random()), deadline));
  co_return make_error(ErrorCode::kRequestTimeOut, "the index is not complete");
}

void wait_for_index(StatementContext& context, const model::TableInfo& table, const std::string& name) {
  const scan::Source& source = context.catalog().source();
  const Status built = WriteControl{source, &context.catalog().cancelled()}.run([&](async::Deadline until) {
    if (context.options().sandbox) until = until.earlier(source.connection.loop().now() + kSandboxIndexWait);
    return await_index_build(&source.connection, &table, until);
  });
  if (built.ok()) return;
  warn_of_index(context, fmt::format("index {} is still being built, and queries scan until it is complete; "
                                     "`strom table info {}` shows the progress",
                                     name, table.path));
}

Status create_index(StatementContext& context, const ClusterStatement& statement) {
  const StatementHead::IndexName& given = statement.head.index;
  model::TableInfo table = *statement.table;
  if (!table.has_primary_key()) {
    return make_error(kQueryInvalid, "{} is a log table, and only primary-key tables can have indexes",
                      table.path);
  }
  if (const auto existing = given.name.empty() ? std::nullopt : existing_index(table, given.name.back())) {
    const std::string text =
        fmt::format("index {} of {} already exists", model::index_name_in(*existing), table.path);
    if (!given.conditional) return Error{kQueryInvalid, text};
    warn_of_index(context, text);
    return {};
  }
  std::vector<std::string> columns;
  const std::vector<model::Column>& all = table.schema.columns();
  const auto& create = std::get<CreateIndexStatement>(statement.body);
  for (const size_t column : STROM_TRY(find_sql_columns(all, create.columns)))
    columns.push_back(all[column].name);
  const std::string name = given.name.empty() ? default_index_name(table, columns) : given.name.back();
  const client::PropertyChange change{
      create.ordered ? model::ordered_index_key(name) : model::index_key(name),
      model::print_index_columns(columns)};
  table.properties = model::Properties{{change.key, *change.value}};
  if (const Status valid = model::check_indexes(table.properties, table.schema); !valid.ok())
    return Error{kQueryInvalid, valid.error().message};
  STROM_TRY(set_index_property(context.catalog().source(), table, change));
  if (const model::DataType& type = table.schema.find(columns.front())->type; !scan::has_exact_keys(type)) {
    warn_of_index(
        context,
        fmt::format("most queries cannot use index {}, whose first column is {}{}", name, type,
                    type.root == model::TypeRoot::kTime ? "" : "; use TIMESTAMP(3) or TIMESTAMP(6)"));
  }
  if (!given.concurrently) wait_for_index(context, table, name);
  return {};
}

Status drop_index(StatementContext& context, const ClusterStatement& statement) {
  const StatementHead::IndexName& given = statement.head.index;
  const auto key = statement.table ? existing_index(*statement.table, given.name.back()) : std::nullopt;
  if (key) return set_index_property(context.catalog().source(), *statement.table, {*key, std::nullopt});
  if (given.conditional) return {};
  return make_error(kQueryInvalid, "index {} does not exist; SHOW CREATE TABLE lists a table's indexes",
                    excerpt(given.name.back(), 200));
}

}  // namespace

Result<bool> find_indexed_table(StatementContext& context, ClusterStatement& statement) {
  const StatementHead::IndexName& given = statement.head.index;
  const std::optional<model::TablePath> index = STROM_TRY(context.resolve(given.name));
  const bool is_plain = given.name.size() == 1;
  if (!index || (is_plain && STROM_TRY(is_duckdb_index(context, index->table)))) return false;
  auto tables = tables_with_index(context.catalog(), *index);
  // A script may begin by dropping the temporary index that it is about to create.
  if (!tables.ok() && !context.options().write) return false;
  if (!tables.ok()) return tables.error();
  if (tables->empty())
    return context.options().write && (!is_plain || given.concurrently || !given.conditional);
  if (tables->size() > 1 && context.options().write) {
    return make_error(kQueryInvalid, "tables {} and {} both have an index {}; write DROP INDEX {} ON TABLE",
                      (*tables)[0].path, (*tables)[1].path, index->table, index->table);
  }
  statement.path = tables->front().path;
  statement.table = std::move(tables->front());
  return true;
}

Status change_index(StatementContext& context, const ClusterStatement& statement) {
  STROM_TRY((WriteControl{context.catalog().source(), &context.catalog().cancelled()}).check_running());
  return statement.head.verb == StatementHead::Verb::kCreateIndex ? create_index(context, statement)
                                                                  : drop_index(context, statement);
}

}  // namespace strom::sql
