#include "sql/views/view_statements.h"

#include <arrow/type.h>
#include <fmt/ranges.h>

#include "base/display_text.h"
#include "client/views.h"
#include "sql/rewrite/text_edits.h"
#include "sql/views/macro_tracker.h"
#include "sql/views/view_syntax.h"
#include "sql/write/export_database.h"
#include "sql/write/view_names.h"
#include "sql/write/write_control.h"
#include "sql/write/write_target.h"

namespace strom::sql {

namespace {

using model::NamedView;
using model::TablePath;
using HandledStatement = Result<std::optional<SqlResult>>;

std::optional<SqlResult> view_statement_done() {
  return SqlResult{.kind = SqlResult::Kind::kNothing,
                   .schema = arrow::schema(arrow::FieldVector()),
                   .rows = []() -> Result<columnar::Batch> { return columnar::Batch(); }};
}

Error missing_view(const TablePath& path) {
  return make_error(kQueryInvalid, "view {} does not exist; SHOW ALL TABLES lists the tables and views",
                    excerpt(path.to_string(), 200));
}

class ViewHook final : public StatementHook {
 public:
  ViewHook(StatementContext& context, DuckdbSession& session, std::unique_ptr<StatementHook> next)
      : context_(context), catalog_(context.catalog()), session_(session), next_(std::move(next)) {}

  HandledStatement execute(const std::string& text) override {
    if (!context_.options().sandbox) {
      macros_.before_statement(text, session_, catalog_.expander());
      STROM_TRY(check_export(text, session_, catalog_));
    }
    if (const std::optional<ViewStatement> statement = STROM_TRY(recognize(text))) {
      if (auto result = STROM_TRY(run(*statement, text))) return result;
      catalog_.forget_failure();
    }
    return next_->execute(text);
  }

  Result<std::optional<SqlDescription>> describe(const std::string& text) override {
    const std::optional<ViewStatement> statement = STROM_TRY(recognize(text));
    if (!statement) return next_->describe(text);
    const columnar::SchemaPtr none = arrow::schema(arrow::FieldVector());
    if (statement->verb != ViewStatement::Verb::kShowCreate)
      return std::optional(SqlDescription{.schema = none, .parameters = none, .writes = true});
    return std::optional(
        SqlDescription{arrow::schema({arrow::field("statement", arrow::utf8())}), {"VARCHAR"}, none});
  }

 private:
  // Returns nothing for a statement that the sandbox check is to refuse.
  Result<std::optional<ViewStatement>> recognize(const std::string& text) const {
    std::optional<ViewStatement> statement = parse_view_statement(text);
    if (!statement) return statement;
    if (statement->verb == ViewStatement::Verb::kMaterialized) {
      return make_error(
          kQueryInvalid,
          "materialized views are not supported; use CREATE VIEW, refresh a table with CREATE OR "
          "REPLACE TABLE … AS, or keep running totals with the aggregation merge engine");
    }
    const SqlOptions& options = context_.options();
    if (options.sandbox && !options.write && statement->verb != ViewStatement::Verb::kShowCreate)
      statement.reset();
    return statement;
  }

  // Returns nothing to leave the statement to DuckDB.
  HandledStatement run(const ViewStatement& statement, const std::string& text) {
    if (statement.verb == ViewStatement::Verb::kShowCreate) return show_create(statement.name);
    if (statement.verb == ViewStatement::Verb::kAlter) return alter(statement);
    if (statement.verb == ViewStatement::Verb::kDrop) return drop(statement, text);
    std::optional<TablePath> path = STROM_TRY(context_.resolve(statement.name));
    if (!path || !context_.options().write) return std::optional<SqlResult>();
    if (const auto database = find_target_database(catalog_, path->database); database.ok() && *database)
      path->database = **database;
    if (statement.name.size() == 1 && !context_.options().sandbox)
      return create_with_copy(statement, *path, text);
    return create(statement, *path);
  }

  // DuckDB runs the statement as it would without a cluster, so nothing but its own errors can stop a script.
  HandledStatement create_with_copy(const ViewStatement& statement, const TablePath& path,
                                    const std::string& text) {
    Result<NamedView> view = prepare(statement, path);
    catalog_.forget_failure();
    const std::string previous = STROM_TRY(copy_id(path.table));
    STROM_TRY(run_in_duckdb(text));
    const std::string id = STROM_TRY(copy_id(path.table));
    if (id == previous) return view_statement_done();  // IF NOT EXISTS has found it.
    catalog_.session_views().forget_copy(path.table);
    Status stored = view.ok() ? check_no_transaction() : Status(view.error());
    const bool is_own = stored.ok() && is_new_definition(*view);
    if (stored.ok()) stored = store(*view, statement.replace);
    if (stored.ok()) {
      catalog_.session_views().add({*std::move(view), id, is_own});
    } else {
      print_view_notice(catalog_, fmt::format("view {} is temporary, and was not stored: {}{}",
                                              excerpt(path.table), stored.error().message,
                                              stored.code() == ErrorCode::kTableAlreadyExist
                                                  ? "; the temporary view hides it in this session"
                                                  : ""));
    }
    return view_statement_done();
  }

  bool is_new_definition(const NamedView& view) {
    const auto existing = catalog_.find_view(view.path);
    return existing.ok() && (!*existing || !(*existing)->view.has_same_definition(view.view));
  }

  HandledStatement create(const ViewStatement& statement, const TablePath& path) {
    if (statement.replace && statement.conditional)
      return make_error(kQueryInvalid, "write either OR REPLACE or IF NOT EXISTS");
    STROM_TRY(check_no_transaction());
    Result<NamedView> view = prepare(statement, path);
    const Status stored = view.ok() ? store(*view, statement.replace) : Status(view.error());
    if (stored.code() == ErrorCode::kTableAlreadyExist && statement.conditional) return view_statement_done();
    if (!stored.ok()) {
      return in_context(view_failure(stored.error()), "failed to create view {}",
                        excerpt(path.to_string(), 200));
    }
    if (statement.replace) STROM_TRY(drop_copy(view->path));
    return view_statement_done();
  }

  Result<NamedView> prepare(const ViewStatement& statement, const TablePath& path) {
    STROM_TRY(path.validate());
    NamedView view{path, {STROM_TRY(qualify(statement.query, path.database)), statement.aliases}};
    if (const auto existing = catalog_.find_view(path); existing.ok() && *existing)
      view.path = (*existing)->path;
    view.view = STROM_TRY(catalog_.expander().complete(view));
    return view;
  }

  // Qualifies the names that mean something else in the view's database than in this session.
  Result<std::string> qualify(const std::string& query, const std::string& database) {
    const SqlTokens tokens = STROM_TRY(session_.tokenize(query));
    const SqlOutline outline = STROM_TRY(outline_of(tokens));
    std::map<size_t, std::pair<TokenRange, TablePath>> edits;
    for (const QueryBlock& block : outline.blocks) {
      for (const NamedTable& table : block.tables) {
        if (table.is_cte) continue;
        if (const auto path = STROM_TRY(other_meaning(table.name.parts, database)))
          edits[table.name.range.begin] = {table.name.range, *path};
      }
    }
    if (edits.empty()) return query;
    TextEdits edited(query, tokens);
    for (const auto& [position, edit] : edits)
      edited.replace(edit.first, quoted_name(SqlName{edit.second.database, edit.second.table}));
    return std::move(edited).apply();
  }

  Result<std::optional<TablePath>> other_meaning(const SqlName& name, const std::string& database) {
    const std::optional<TablePath> same;
    if (STROM_TRY(session_.has_table(name))) {
      const std::optional<TablePath> copied = STROM_TRY(original_of(name));
      if (copied) return name.size() == 1 && copied->database == database ? same : copied;
      return make_error(kQueryInvalid, "it reads {}, which is DuckDB's own or temporary",
                        excerpt(fmt::to_string(fmt::join(name, ".")), 200));
    }
    if (name.size() > 1 || database == catalog_.database()) return same;
    const auto exists_in = [&](const std::string& place) {
      const auto table = catalog_.reference({place, name[0]});
      const auto view = catalog_.view({place, name[0]});
      return (table.ok() && *table) || (view.ok() && *view);
    };
    if (exists_in(database) || !exists_in(catalog_.database())) return same;
    return std::optional(TablePath{catalog_.database(), name[0]});
  }

  Status store(const NamedView& view, bool replace) {
    const scan::Source& source = catalog_.source();
    STROM_TRY((WriteControl{source, &catalog_.cancelled()}).check_running());
    const auto send = [&](bool replacing) {
      return source.ask([&](client::Admin&, async::Deadline until) {
        return client::create_view(source.connection, view, replacing, until);
      });
    };
    // The same statement gives other columns after its tables have changed.
    const auto existing = catalog_.find_view(view.path);
    const bool differs = existing.ok() && *existing && (*existing)->view != view.view;
    if (differs && replace) return send(true);
    // Only a replacement needs DROP.
    Status sent = send(false);
    if (sent.code() == ErrorCode::kTableAlreadyExist && replace && !existing.ok()) return send(true);
    if (!differs || sent.code() == ErrorCode::kAuthorization) return sent;
    return make_error(ErrorCode::kTableAlreadyExist,
                      "view {} already exists with another definition, which CREATE OR REPLACE VIEW replaces",
                      view.path);
  }

  HandledStatement drop(const ViewStatement& statement, const std::string& text) {
    if (STROM_TRY(context_.is_local(statement.name))) return drop_local(statement.name.back(), text);
    const std::optional<TablePath> path = STROM_TRY(context_.resolve(statement.name));
    if (!path) return std::optional<SqlResult>();
    const Status dropped = drop_stored(*path);
    if (dropped.ok()) return view_statement_done();
    const bool is_missing = dropped.code() == ErrorCode::kTableNotExist;
    if (!statement.conditional) return is_missing ? missing_view(*path) : view_failure(dropped.error());
    if (is_missing) return view_statement_done();
    if (context_.options().sandbox) return view_failure(dropped.error());
    // A script may begin by dropping the temporary view that it is about to create.
    print_view_notice(catalog_, fmt::format("no stored view was dropped: {}", dropped.error().message));
    return view_statement_done();
  }

  Status drop_stored(TablePath path) {
    const auto view = catalog_.find_view(path);
    // A corrupt view can be dropped, and so can one that the user may not describe.
    const bool unreadable = view.code() == ErrorCode::kInvalidTable ||
                            (view.code() == ErrorCode::kAuthorization && context_.options().write);
    if (!view.ok() && !unreadable) return view.error();
    if (view.ok() && !*view) return Error{ErrorCode::kTableNotExist, ""};
    if (view.ok()) path = (*view)->path;
    if (!context_.options().write) {
      return make_error(kQueryInvalid,
                        "this session is read-only and does not drop view {}; use strom sql --write", path);
    }
    STROM_TRY(check_no_transaction());
    const scan::Source& source = catalog_.source();
    STROM_TRY(source.ask([&](client::Admin&, async::Deadline until) {
      return client::drop_view(source.connection, path, until);
    }));
    return drop_copy(path);
  }

  HandledStatement drop_local(const std::string& name, const std::string& text) {
    SessionViews& own = catalog_.session_views();
    const SessionViews::Entry* entry = own.find_copy(name);
    if (entry == nullptr) entry = own.find({catalog_.database(), name});
    if (entry == nullptr || STROM_TRY(copy_id(name)).empty()) return std::optional<SqlResult>();
    const TablePath path = entry->stored.path;
    STROM_TRY(run_in_duckdb(text));
    if (!STROM_TRY(copy_id(name)).empty()) return view_statement_done();  // Another view had hidden it.
    own.forget_copy(name);
    const Status outside = check_no_transaction();
    const Result<bool> dropped = outside.ok() ? own.drop(path) : Result<bool>(outside.error());
    if (!dropped.ok()) {
      print_view_notice(catalog_,
                        fmt::format("view {} was dropped only in this session, and stays stored: {}", path,
                                    dropped.error().message));
    }
    return view_statement_done();
  }

  HandledStatement alter(const ViewStatement& statement) {
    if (STROM_TRY(context_.is_local(statement.name))) {
      if (const auto path = STROM_TRY(original_of(statement.name)))
        print_view_notice(
            catalog_, fmt::format("the stored view {} stays as it is; only this session's changes", *path));
      return std::optional<SqlResult>();
    }
    const auto view = catalog_.view(statement.name);
    if (!view.ok() || !*view || statement.conditional) return std::optional<SqlResult>();
    return make_error(kQueryInvalid, "view {} cannot be altered; use CREATE OR REPLACE VIEW, or DROP VIEW",
                      (*view)->path);
  }

  HandledStatement show_create(const SqlName& name) {
    const std::optional<TablePath> path =
        STROM_TRY(context_.is_local(name)) ? STROM_TRY(original_of(name)) : STROM_TRY(context_.resolve(name));
    if (!path) {
      return make_error(kQueryInvalid, "{} is no stored view; use DESCRIBE", excerpt(quoted_name(name), 200));
    }
    const auto view = catalog_.find_view(*path);
    if (!view.ok()) return view_failure(view.error());
    if (!*view) return missing_view(*path);
    const std::string query =
        fmt::format("SELECT {} AS statement", string_literal(create_statement_of(**view)));
    return std::optional(STROM_TRY(session_.run(STROM_TRY(session_.parse(query)), {"VARCHAR"})));
  }

  // Returns the stored view of which a name of DuckDB's is the session's copy.
  Result<std::optional<TablePath>> original_of(const SqlName& name) {
    const std::optional<TablePath> none;
    const SessionViews::Entry* entry = catalog_.session_views().find_copy(name.back());
    if (entry == nullptr || catalog_.uses_duckdb() || STROM_TRY(copy_id(name.back())) != entry->copy_id)
      return none;
    for (size_t i = 0; i + 1 < name.size(); ++i) {
      if (to_lower(name[i]) != "memory" && to_lower(name[i]) != "main") return none;
    }
    if (STROM_TRY(session_.has_table({"temp", "main", name.back()}))) return none;
    return std::optional(entry->stored.path);
  }

  // Returns an empty string if DuckDB's default schema has no such view.
  Result<std::string> copy_id(const std::string& name) {
    const auto found = STROM_TRY(session_.strings(fmt::format(
        "SELECT view_oid::VARCHAR FROM system.main.duckdb_views() WHERE database_name = 'memory' AND "
        "schema_name = 'main' AND view_name COLLATE NOCASE = {}",
        string_literal(name))));
    return found.empty() ? std::string() : found.front();
  }

  // The session's copy would hide the change of a stored view.
  Status drop_copy(const TablePath& path) {
    const SessionViews::Entry* entry = catalog_.session_views().find(path);
    if (entry == nullptr) return {};
    if (!entry->copy_id.empty() && entry->copy_id == STROM_TRY(copy_id(path.table)))
      STROM_TRY(session_.strings("DROP VIEW memory.main." + quoted_name(path.table)));
    catalog_.session_views().forget(path);
    return {};
  }

  Status run_in_duckdb(const std::string& text) {
    SqlResult result = STROM_TRY(context_.query(text));
    while (STROM_TRY(result.rows()) != nullptr) {
    }
    return {};
  }

  // Outside a transaction, DuckDB gives every statement a new transaction ID.
  Status check_no_transaction() {
    if (context_.options().sandbox) return {};
    const std::string question = "SELECT system.main.txid_current()::VARCHAR";
    const std::vector<std::string> first = STROM_TRY(session_.strings(question));
    if (first != STROM_TRY(session_.strings(question))) return {};
    return make_error(kQueryInvalid, "the cluster cannot be changed in a transaction; COMMIT first");
  }

  StatementContext& context_;
  SqlCatalog& catalog_;
  DuckdbSession& session_;
  const std::unique_ptr<StatementHook> next_;
  MacroTracker macros_;
};

}  // namespace

std::unique_ptr<StatementHook> make_view_hook(StatementContext& context, DuckdbSession& session,
                                              std::unique_ptr<StatementHook> next) {
  return std::make_unique<ViewHook>(context, session, std::move(next));
}

}  // namespace strom::sql
