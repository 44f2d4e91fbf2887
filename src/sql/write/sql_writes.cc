#include "sql/write/sql_writes.h"

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>

#include "base/display_text.h"
#include "client/ingest.h"
#include "model/mirror.h"
#include "model/mirror_guard.h"
#include "scan/refill_view.h"
#include "sql/write/index_statements.h"
#include "sql/write/overwrite.h"
#include "sql/write/removals.h"
#include "sql/write/row_statements.h"
#include "sql/write/schema_statements.h"
#include "sql/write/show_create.h"
#include "sql/write/view_names.h"
#include "sql/write/write_target.h"

namespace strom::sql {

namespace {

using HookVerb = StatementHead::Verb;

// Of a statement that is too long for the cluster, only the head matters, since DuckDB may still run it.
constexpr size_t kMaxHeadLexemes = 100'000;

columnar::SchemaPtr count_schema() { return arrow::schema({arrow::field("Count", arrow::int64())}); }

SqlResult result_of_write(std::optional<int64_t> count) {
  SqlResult result{.kind = SqlResult::Kind::kNothing, .schema = arrow::schema({}), .changed_rows = count};
  columnar::Batch batch;
  if (count) {
    result.kind = SqlResult::Kind::kRows;
    result.schema = count_schema();
    result.types = {"BIGINT"};
    const auto column =
        std::make_shared<arrow::Int64Array>(1, arrow::Buffer::FromVector(std::vector{*count}));
    batch = arrow::RecordBatch::Make(result.schema, 1, arrow::ArrayVector{column});
  }
  result.rows = [batch]() mutable -> Result<columnar::Batch> { return std::exchange(batch, nullptr); };
  return result;
}

SqlDescription show_create_description() {
  return {arrow::schema({arrow::field("statement", arrow::utf8())}), {"VARCHAR"}, arrow::schema({})};
}

Result<SqlResult> result_of_show_create(const model::TableInfo& table) {
  const auto column = arrow::MakeArrayFromScalar(arrow::StringScalar(create_statement_of(table)), 1);
  if (!column.ok()) return Error{kQueryFailed, column.status().ToString()};
  const SqlDescription description = show_create_description();
  columnar::Batch batch = arrow::RecordBatch::Make(description.schema, 1, arrow::ArrayVector{*column});
  return SqlResult{
      .schema = description.schema,
      .types = description.types,
      .rows = [batch]() mutable -> Result<columnar::Batch> { return std::exchange(batch, nullptr); }};
}

// The servers refuse these too, but only after the statement has read its input, and not if it matches no
// row. PURGE stays possible, because an erasure in the source does not reach this table's lake.
Status check_not_mirrored(const ClusterStatement& statement, const scan::Source& source) {
  if (!statement.table || !writes_rows(statement) || statement.head.verb == HookVerb::kCreateTable) return {};
  const bool deletes = statement.head.verb == HookVerb::kDelete;
  if (deletes && std::get<ChangeStatement>(statement.body).purge) return {};
  if (statement.table->options.ingest_read_only)
    return Error{kQueryInvalid, model::read_only_refusal(statement.path).message};
  const std::string warning = source.ask([&](client::Admin&, async::Deadline until) {
    return client::client_write_warning(source.connection, *statement.table, until);
  });
  if (!warning.empty() && source.warn) source.warn(warning);
  const std::optional<model::MirrorMark> mark = model::mirror_of(statement.table->properties);
  if (!mark) return {};
  const bool may_erase = deletes && statement.table->options.lake_enabled;
  return make_error(kQueryInvalid, "{}{}", model::mirror_refusal(statement.path, *mark),
                    may_erase ? "; to erase rows from its lake, add PURGE" : "");
}

// An UPDATE or DELETE would select the new rows, and change the old ones.
Status await_filled_table(const ClusterStatement& statement, SqlCatalog& catalog) {
  if (!statement.table || !std::holds_alternative<ChangeStatement>(statement.body) ||
      statement.head.verb == HookVerb::kTruncate)
    return {};
  const WriteControl control{catalog.source(), &catalog.cancelled()};
  const Status filled = scan::await_refill(catalog.source(), *statement.table, &model::Refill::is_filling,
                                           [&] { return control.check_running(); });
  if (filled.ok() && statement.table->refill.is_active()) catalog.refresh_refills();
  return filled.ok() || filled.code() == kQueryInterrupted ? filled : write_failure(filled.error());
}

class WriteHook final : public StatementHook {
 public:
  explicit WriteHook(StatementContext& context) : context_(context) {}

  Result<std::optional<SqlResult>> execute(const std::string& text) override {
    const std::optional<ClusterStatement> statement = STROM_TRY(recognize(text));
    if (!statement) return std::optional<SqlResult>();
    if (statement->head.verb == HookVerb::kShowCreateTable)
      return std::optional(STROM_TRY(result_of_show_create(*statement->table)));
    STROM_TRY(check_no_transaction());
    STROM_TRY(check_not_mirrored(*statement, context_.catalog().source()));
    STROM_TRY(make_room(*statement));
    if (changes_index(*statement)) {
      STROM_TRY(change_index(context_, *statement));
      return std::optional(result_of_write(std::nullopt));
    }
    STROM_TRY(await_filled_table(*statement, context_.catalog()));
    if (deletes_rows(*statement))
      return std::optional(result_of_write(STROM_TRY(delete_rows(context_, *statement))));
    if (overwrites_or_names_partition(*statement))
      return std::optional(result_of_write(STROM_TRY(overwrite_rows(context_, *statement))));
    if (writes_rows(*statement))
      return std::optional(result_of_write(STROM_TRY(write_rows(context_, *statement))));
    STROM_TRY(drops_partition(*statement) ? drop_partition(context_, *statement)
                                          : change_schema(context_.catalog(), *statement));
    return std::optional(result_of_write(std::nullopt));
  }

  Result<std::optional<SqlDescription>> describe(const std::string& text) override {
    const std::optional<ClusterStatement> statement = STROM_TRY(recognize(text));
    if (!statement) return std::optional<SqlDescription>();
    if (statement->head.verb == HookVerb::kShowCreateTable) return std::optional(show_create_description());
    SqlDescription description{.schema = arrow::schema({}), .parameters = arrow::schema({}), .writes = true};
    if (writes_rows(*statement)) {
      description.schema = count_schema();
      description.types = {"BIGINT"};
      description.parameters =
          STROM_TRY(deletes_rows(*statement) ? parameters_of_deletion(context_, *statement)
                                             : parameters_of_write(context_, *statement));
    }
    return std::optional(std::move(description));
  }

 private:
  // A script's own views must not stop it from using their names or dropping their database.
  Status make_room(const ClusterStatement& statement) {
    const HookVerb verb = statement.head.verb;
    if (verb == HookVerb::kDropDatabase) make_room_for_drop(context_.catalog(), statement.path.database);
    if (verb != HookVerb::kUndropTable && (verb != HookVerb::kCreateTable || statement.table)) return {};
    return make_room_for_table(context_.catalog(), statement.path);
  }

  // Returns nullopt for a statement that is DuckDB's, or that the sandbox check is to refuse.
  Result<std::optional<ClusterStatement>> recognize(const std::string& text) {
    const SqlOptions& options = context_.options();
    const std::optional<ClusterStatement> none;
    const bool too_long = text.size() > kMaxWriteStatementBytes;
    std::optional<text::SqlCursor> in = text::SqlCursor::open(text, too_long ? kMaxHeadLexemes : SIZE_MAX);
    std::optional<StatementHead> head = in ? parse_head(*in) : std::nullopt;
    if (!head || (options.sandbox && head->verb == HookVerb::kCopy)) return none;
    if (options.sandbox && !options.write && head->verb != HookVerb::kShowCreateTable) {
      if (head->verb == HookVerb::kBegin || head->verb == HookVerb::kCreateView) return none;
      return make_error(kQueryInvalid,
                        "only queries are allowed here; writes need strom flight --write, or "
                        "strom.http.sql.write for the console and the HTTP API");
    }
    if (text.contains('\0')) return make_error(kQueryInvalid, "the SQL text contains a NUL byte");
    ClusterStatement statement{.head = *std::move(head)};
    if (!STROM_TRY(claims(statement))) return none;
    if (too_long) {
      return make_error(kQueryInvalid,
                        "the statement has {} bytes, expected at most {}; split it, or use COPY", text.size(),
                        kMaxWriteStatementBytes);
    }
    statement.body = STROM_TRY(parse_body(statement.head, *in));
    STROM_TRY(check_not_hidden(statement));
    return std::optional(std::move(statement));
  }

  // These say whether the statement is for the cluster, and if so set its path and table.
  Result<bool> claims(ClusterStatement& statement) {
    switch (statement.head.verb) {
      case HookVerb::kBegin:
        began_ = !context_.options().sandbox;
        return false;
      case HookVerb::kCreateView:
      case HookVerb::kCreateTable:
        return claims_new_table(statement);
      case HookVerb::kCreateDatabase:
      case HookVerb::kDropDatabase:
        return claims_database(statement);
      case HookVerb::kUndropTable:
        return claims_dropped_table(statement);
      case HookVerb::kShowCreateTable:
        return claims_shown_table(statement);
      case HookVerb::kDropIndex:
        return statement.head.index.names_table ? claims_table(statement) : claims_index(statement);
      default:
        return claims_table(statement);
    }
  }

  Result<bool> claims_new_table(ClusterStatement& statement) {
    const SqlName& name = statement.head.name;
    const bool view = statement.head.verb == HookVerb::kCreateView;
    if (!view) STROM_TRY(check_one_owner(name));
    const auto path = STROM_TRY(context_.resolve(name));
    if (path && context_.options().write && !view) {
      statement.path = {
          STROM_TRY(find_target_database(context_.catalog(), path->database)).value_or(path->database),
          path->table};
      // A user may have the right to create a table without the right to describe it.
      auto table = context_.catalog().find(statement.path);
      if (!table.ok() && table.code() != kQueryDenied) return query_failure(table.error());
      if (table.ok()) statement.table = *std::move(table);
      return true;
    }
    if (path && name.size() > 1) {
      if (!context_.options().write) return needs_write(fmt::format("create {}", *path));
      return make_error(kQueryInvalid, "expected CREATE VIEW name [(column, …)] AS query");
    }
    const bool in_memory =
        name.size() == 2 && equal_ignoring_case(name[0], "main") && !context_.catalog().uses_duckdb();
    if (!path && !in_memory) return false;
    warn(fmt::format("{} {} is temporary; {}write CREATE TEMP to avoid this warning", view ? "view" : "table",
                     excerpt(name.back()),
                     context_.options().write || in_memory
                         ? ""
                         : "use strom sql --write to create it in the cluster, or "));
    if (path) warn_if_hidden(*path);
    return false;
  }

  // IF NOT EXISTS looks only at DuckDB's tables. The statement is DuckDB's, so a failed lookup must not stop
  // it.
  void warn_if_hidden(const model::TablePath& path) {
    const auto table = find_target_table(context_.catalog(), path);
    if (!table.ok() || !*table) return;
    warn(fmt::format("it hides the cluster's table {0} in this session; write strom.{0} to read that one",
                     (*table)->path));
  }

  Result<bool> claims_database(ClusterStatement& statement) {
    const StatementHead& head = statement.head;
    const bool creates = head.verb == HookVerb::kCreateDatabase;
    const bool qualified = head.name.size() == 2 && equal_ignoring_case(head.name[0], kCatalogName);
    if (!qualified && head.name.size() > 1) return false;
    const std::string& name = head.name.back();
    const bool may_be_duckdbs = head.schema && !qualified;
    if (may_be_duckdbs && (context_.catalog().uses_duckdb() || !STROM_TRY(context_.resolve({name, name}))))
      return false;
    if (may_be_duckdbs && creates && !context_.options().write) {
      warn(fmt::format("schema {} is temporary; use strom sql --write to create a database in the cluster",
                       excerpt(name)));
      return false;
    }
    const std::optional<std::string> existing = STROM_TRY(find_target_database(context_.catalog(), name));
    statement.path.database = existing.value_or(name);
    if (context_.options().write) return true;
    if (may_be_duckdbs && !existing) return false;
    Error refusal = needs_write(fmt::format("{} database {}", creates ? "create" : "drop", excerpt(name)));
    if (!may_be_duckdbs || !head.conditional) return refusal;
    warn(refusal.message);
    return false;
  }

  // DuckDB has neither UNDROP TABLE nor SHOW CREATE TABLE.
  Result<model::TablePath> cluster_path(const SqlName& name) {
    const auto path = STROM_TRY(context_.resolve(name));
    if (path) return *path;
    return make_error(kQueryInvalid, "{} is no table of the cluster; write strom.DATABASE.TABLE",
                      excerpt(quoted_name(name), 200));
  }

  Result<bool> claims_dropped_table(ClusterStatement& statement) {
    statement.path = STROM_TRY(cluster_path(statement.head.name));
    if (context_.options().write) return true;
    return needs_write(fmt::format("undrop {}", statement.path));
  }

  Result<bool> claims_shown_table(ClusterStatement& statement) {
    if (STROM_TRY(context_.is_local(statement.head.name))) {
      return make_error(kQueryInvalid, "{} is a temporary table or view; use DESCRIBE",
                        excerpt(quoted_name(statement.head.name), 200));
    }
    statement.path = STROM_TRY(cluster_path(statement.head.name));
    statement.table = STROM_TRY(find_target_table(context_.catalog(), statement.path));
    if (statement.table) return true;
    return missing_table(statement.path);
  }

  Result<bool> claims_index(ClusterStatement& statement) {
    if (!STROM_TRY(find_indexed_table(context_, statement))) return false;
    if (context_.options().write) return true;
    Error refusal = needs_write(fmt::format("change {}", statement.path));
    if (!statement.head.index.conditional) return refusal;
    warn(refusal.message);
    return false;
  }

  Result<bool> claims_table(ClusterStatement& statement) {
    const StatementHead& head = statement.head;
    STROM_TRY(check_one_owner(head.name));
    if (STROM_TRY(context_.is_local(head.name))) return false;
    const auto path = STROM_TRY(context_.resolve(head.name));
    if (!path) return false;
    if (path->table.ends_with("$changelog") || path->table.ends_with("$lake"))
      return make_error(kQueryInvalid, "{} is read-only; change the table itself", excerpt(path->table, 200));
    const auto table = find_target_table(context_.catalog(), *path);
    // A script may begin by dropping the temporary table that it is about to create.
    if (!context_.options().write && head.conditional && head.verb == HookVerb::kDropTable) {
      if (table.ok() && *table) warn(needs_write(fmt::format("drop {}", (*table)->path)).message);
      return false;
    }
    if (!table.ok()) return table.error();
    statement.table = *table;
    statement.path = *table ? (*table)->path : *path;
    if (!*table && !head.conditional) return missing_table(*path);
    if (context_.options().write) return true;
    if (!*table) return false;
    return needs_write(fmt::format("change {}", statement.path));
  }

  // Rows that were meant for the cluster must not end up in a DuckDB catalog or schema of the same name.
  Status check_one_owner(const SqlName& name) {
    if (name.size() != 2 || !context_.options().write) return {};
    if (STROM_TRY(context_.resolve(name)).has_value()) return {};
    const auto database = STROM_TRY(find_target_database(context_.catalog(), name[0]));
    if (!database) return {};
    return make_error(
        kQueryInvalid,
        "both the cluster and DuckDB have a database or schema {0}; write strom.{0}.{1}, or give "
        "DuckDB's catalog and schema",
        *database, excerpt(name[1]));
  }

  // UPDATE and DELETE read their table by its full name, which DuckDB looks up in its own catalogs first.
  Status check_not_hidden(const ClusterStatement& statement) {
    if (!std::holds_alternative<ChangeStatement>(statement.body)) return {};
    const SqlName name{std::string(kCatalogName), statement.path.database, statement.path.table};
    if (!STROM_TRY(context_.is_local(name))) return {};
    return make_error(kQueryInvalid, "the attached database {} hides {}; attach it under another name",
                      kCatalogName, statement.path);
  }

  // Outside a transaction, DuckDB gives every statement a new transaction ID.
  Status check_no_transaction() {
    if (!began_) return {};
    const std::string question = "SELECT txid_current()::VARCHAR";
    const std::string first = STROM_TRY(query_string(context_, question));
    began_ = first == STROM_TRY(query_string(context_, question));
    if (!began_) return {};
    return make_error(kQueryInvalid,
                      "the cluster cannot be changed in a transaction, since a ROLLBACK could not undo the "
                      "change; remove BEGIN, or COMMIT first");
  }

  Error missing_table(const model::TablePath& path) {
    if (const auto view = context_.catalog().find_view(path); view.ok() && *view) {
      return make_error(
          kQueryInvalid,
          "{} is a view, which is read-only; use CREATE OR REPLACE VIEW, DROP VIEW or SHOW CREATE VIEW",
          (*view)->path);
    }
    return make_error(kQueryInvalid, "table {} does not exist; SHOW ALL TABLES lists the tables",
                      excerpt(path.to_string(), 200));
  }

  static Error needs_write(std::string_view action) {
    return make_error(kQueryInvalid, "this session is read-only and does not {}; use strom sql --write",
                      excerpt(action, 200));
  }

  void warn(const std::string& text) {
    const scan::Source& source = context_.catalog().source();
    if (source.warn && !context_.options().sandbox) source.warn(text);
  }

  StatementContext& context_;
  bool began_ = false;  // A transaction may be open.
};

}  // namespace

std::unique_ptr<StatementHook> make_write_hook(StatementContext& context) {
  return std::make_unique<WriteHook>(context);
}

}  // namespace strom::sql
