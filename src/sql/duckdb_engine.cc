// SqlEngine on DuckDB. A statement passes the hook, the sandbox check and the rewriter, and then runs.
#include <algorithm>
#include <optional>

#include <arrow/type.h>

#include "model/source_commit.h"
#include "process/spare_disk.h"
#include "process/spill_directory.h"
#include "sql/corrections/json_on_bytes.h"
#include "sql/duckdb_catalog.h"
#include "sql/duckdb_query.h"
#include "sql/pg_catalog/pg_catalog.h"
#include "sql/postgres/register_host.h"
#include "sql/sql_engine.h"
#include "sql/sql_names.h"
#include "sql/sql_sandbox.h"
#include "sql/statement_hook.h"
#include "sql/views/view_statements.h"
#include "sql/write/sql_writes.h"

namespace strom::sql {

namespace {

constexpr int kMaxCutAttempts = 4;

std::unique_ptr<DuckdbSession>& preloaded_session() {
  // It is never destroyed, because DuckDB's own statics may be gone by then.
  static auto* const session = new std::unique_ptr<DuckdbSession>();
  return *session;
}

// Up to eight workers may spill at once.
int64_t spill_quota(const SqlOptions& options, const process::SpillDirectory* directory) {
  if (directory == nullptr) return 0;
  return std::min(options.spill_bytes, process::spare_disk_bytes(directory->path()) / 8);
}

class DuckdbEngine final : public SqlEngine, private StatementContext {
 public:
  DuckdbEngine(const scan::Source& source, const SqlOptions& options, std::unique_ptr<DuckdbSession> session)
      : options_(options),
        spill_(options.sandbox && options.spill_bytes == 0 ? nullptr
                                                           : std::make_unique<process::SpillDirectory>()),
        spill_bytes_(spill_quota(options, spill_.get())),
        catalog_(source, options.database),
        session_(std::move(session)),
        runner_(*session_, catalog_,
                {.locked = options.sandbox,
                 .memory_bytes = options.memory_bytes,
                 .spill_directory = spill_ ? spill_->path() : "",
                 .spill_bytes = spill_bytes_}) {}

  Status start() {
    hook_ = make_view_hook(*this, *session_, make_write_hook(*this));
    STROM_TRY(register_catalog(session_->connection(), catalog_));
    if (options_.sandbox) STROM_TRY(postgres::register_host_function(session_->connection()));
    return runner_.start();
  }

  Status begin_request(const SqlOptions& options) override {
    STROM_CHECK(options_.sandbox && options.sandbox, "only a sandbox serves requests");
    options_ = options;
    is_translated_ = false;
    catalog_.begin_request(options.database);
    catalog_.set_after(options.after);
    hook_ = make_view_hook(*this, *session_, make_write_hook(*this));
    return options.time_zone == "UTC" ? Status() : session_->set_time_zone(options.time_zone);
  }

  Status end_request() override {
    catalog_.cancelled() = true;
    parameters_ = nullptr;
    STROM_TRY(session_->reconnect());
    STROM_TRY(runner_.attach());
    // A locked instance keeps its quota, so another one must follow the disk.
    if (std::abs(spill_quota(options_, spill_.get()) - spill_bytes_) > spill_bytes_ / 4)
      return Error{kQueryFailed, "the free disk space has changed"};
    if (!STROM_TRY(session_->has_external_resources()) && (spill_ == nullptr || spill_->is_empty()))
      return {};
    return Error{kQueryFailed, "a query has changed the instance"};
  }

  Result<SqlScript> split(const std::string& text) override {
    bool unterminated = false;
    SqlScript script;
    const char* begin = nullptr;
    for (const SqlToken& token : STROM_TRY(session_->tokenize(text, &unterminated))) {
      if (token.kind != SqlToken::Kind::kTerminator) {
        if (begin == nullptr) begin = token.text.data();
      } else if (begin != nullptr) {
        script.statements.emplace_back(std::exchange(begin, nullptr), token.text.data());
      }
    }
    if (begin != nullptr) script.statements.emplace_back(begin, text.data() + text.size());
    script.terminated = begin == nullptr && !unterminated;
    return script;
  }

  Result<SqlResult> execute(const std::string& statement, const columnar::Batch& parameters) override {
    catalog_.begin_statement();
    parameters_ = parameters;
    // A hook's errors are not explained again, which would lose the count of a cancelled write.
    if (hook_ != nullptr) {
      if (auto result = STROM_TRY(hook_->execute(statement))) return *std::move(result);
    }
    return explained(run_at_cut(statement, true));
  }

  Result<SqlDescription> describe(const std::string& statement) override {
    catalog_.begin_statement();
    if (hook_ != nullptr) {
      if (auto description = STROM_TRY(hook_->describe(statement))) return *std::move(description);
    }
    return describe_query(statement);
  }

  SystemCatalog& system_catalog(const pgwire::WorkerRequest& request) override {
    pg_catalog_.begin_request(request);
    is_translated_ = true;
    catalog_.set_translated(request.public_schema);
    for (const auto& [name, value] : request.settings) {
      if (name == model::kAfterSetting) catalog_.set_after(value);
    }
    return pg_catalog_;
  }

  void join_cut(std::shared_ptr<scan::Cut> cut) override { catalog_.set_cut(std::move(cut)); }
  bool has_lost_cut() const override { return catalog_.cut()->is_lost(); }

  Result<std::vector<BoundColumn>> bind_query(const std::string& text) override {
    const SqlTokens tokens = STROM_TRY(session_->tokenize(text));
    const auto checked = prepare(text, tokens);
    auto columns = checked.ok() ? session_->columns(STROM_TRY(session_->parse(*checked))) : checked.error();
    if (columns.ok()) return columns;
    Error error = catalog_.explain(columns.error());
    catalog_.forget_failure();
    if (error.code == kQueryInvalid && !tokens.empty() &&
        is_unknown_table(columns.error(), tokens.back().name()))
      error.code = ErrorCode::kTableNotExist;
    return error;
  }

  std::vector<std::string> primary_key(const model::TablePath& table) override {
    const auto found = catalog_.reference({table.database, table.table});
    if (!found.ok() || !*found || !(*found)->is_plain()) return {};
    return (*found)->table().schema.primary_key();
  }

  LogicalColumns logical_columns(const model::TablePath& table) override {
    const auto found = catalog_.reference({table.database, table.table});
    return found.ok() && *found ? (*found)->logical_columns() : LogicalColumns();
  }

  bool forget_changed_types() override {
    if (!catalog_.cut()->take_changed_types()) return false;
    catalog_.forget_failure();
    catalog_.forget_tables();
    return true;
  }

  Result<SqlResult> run_query(const std::string& text) override { return query(text); }

  std::string database() const override { return catalog_.database(); }

  Result<SqlNames> names() override {
    SqlNames names{
        .keywords = STROM_TRY(session_->strings("SELECT upper(keyword_name) FROM duckdb_keywords()")),
        .functions = STROM_TRY(session_->strings("SELECT DISTINCT function_name FROM duckdb_functions()")),
        .databases = STROM_TRY(catalog_.databases()),
        .tables = STROM_TRY(catalog_.tables())};
    for (std::string& name : STROM_TRY(session_->strings("SHOW TABLES")))
      names.tables.push_back({"", std::move(name)});
    return names;
  }

  Result<std::vector<std::string>> column_names(const std::string& table) override {
    catalog_.begin_statement();
    const SqlDescription description = STROM_TRY(describe_query("FROM " + table));
    return description.schema ? description.schema->field_names() : std::vector<std::string>();
  }

  std::optional<double> progress() override { return runner_.progress(); }

  void interrupt() override {
    catalog_.cancelled() = true;
    runner_.interrupt();
  }

 private:
  const SqlOptions& options() const override { return options_; }
  SqlCatalog& catalog() override { return catalog_; }
  columnar::Batch& parameters() override { return parameters_; }

  Result<SqlResult> query(const std::string& text) override { return explained(run_at_cut(text, false)); }

  Result<SqlResult> explained(Result<SqlResult> result) {
    if (!result.ok()) return catalog_.explain(result.error());
    result->rows = [this, rows = std::move(result->rows)]() mutable -> Result<columnar::Batch> {
      auto batch = rows();
      if (!batch.ok()) return catalog_.explain(batch.error());
      return batch;
    };
    return result;
  }

  Result<SqlDescription> describe_query(const std::string& text) override {
    const auto checked = prepare(text, STROM_TRY(session_->tokenize(text)));
    auto description =
        checked.ok() ? session_->describe(STROM_TRY(session_->parse(*checked))) : checked.error();
    if (!description.ok()) return catalog_.explain(description.error());
    return description;
  }

  Result<bool> is_local(const SqlName& name) override { return session_->has_table(name); }

  Result<std::optional<model::TablePath>> resolve(const SqlName& name) override {
    std::optional<model::TablePath> path = catalog_.path_of(name);
    if (!path) return path;
    if (name.size() == 1 ? catalog_.uses_duckdb() : STROM_TRY(session_->has_schema(name.front())))
      path.reset();
    return path;
  }

  // Returns the text that DuckDB is to run. The sandbox checks both that and the user's text.
  Result<std::string> prepare(const std::string& text, const SqlTokens& tokens) {
    if (options_.sandbox) STROM_TRY(require_query(*session_, text, tokens));
    std::string rewritten = STROM_TRY(names_.rewrite(text, tokens));
    if (options_.sandbox && rewritten != text)
      STROM_TRY(require_query(*session_, rewritten, STROM_TRY(session_->tokenize(rewritten))));
    if (!is_translated_) {
      const Status checked = check_json_casts(*session_, rewritten);
      catalog_.forget_failure();
      STROM_TRY(Status(checked));
    }
    return rewritten;
  }

  // A query that loses its cut before its first row starts over, unless it has effects or a transaction. It
  // cannot take up changed columns if a write or the translator has already used them.
  Result<SqlResult> run_at_cut(const std::string& text, bool may_rebind) {
    if (catalog_.cut()->is_transaction()) return run(text);
    for (int attempt = 1;; ++attempt) {
      catalog_.set_cut(std::make_shared<scan::Cut>());
      Result<SqlResult> result = run(text);
      if (result.ok() || !has_lost_cut() || attempt == kMaxCutAttempts || catalog_.cancelled() ||
          (!may_rebind && catalog_.cut()->has_changed_types()))
        return result;
      const auto statement = session_->parse(text);
      if (!statement.ok() || STROM_TRY(DuckdbSession::type_of(*statement)) != DUCKDB_V2_STATEMENT_TYPE_SELECT)
        return result;
      catalog_.forget_failure();
      may_rebind ? catalog_.forget_tables() : catalog_.refresh_refills();
    }
  }

  Result<SqlResult> run(const std::string& text) {
    const SqlTokens tokens = STROM_TRY(session_->tokenize(text));
    if (!options_.sandbox && starts_with(tokens, {"USE"})) return names_.use(text, tokens);
    if (!options_.sandbox && SqlNameScope::sets_search_path(tokens))
      return names_.set_search_path(text, parameters_);
    return runner_.run(STROM_TRY(prepare(text, tokens)), tokens, parameters_);
  }

  SqlOptions options_;
  const std::unique_ptr<process::SpillDirectory> spill_;  // It must outlive the DuckDB instance.
  const int64_t spill_bytes_;
  SqlCatalog catalog_;
  const std::unique_ptr<DuckdbSession> session_;
  SqlNameScope names_{*session_, catalog_};
  PgCatalog pg_catalog_{*session_, catalog_};
  QueryRunner runner_;
  std::unique_ptr<StatementHook> hook_;
  columnar::Batch parameters_;  // These belong to the running statement.
  bool is_translated_ = false;  // The request's SQL comes from the translator of PostgreSQL's dialect.
};

}  // namespace

Status SqlEngine::preload() {
  auto session = STROM_TRY(DuckdbSession::create());
  STROM_TRY(session->strings("SELECT 'the first query loads DuckDB''s functions'"));
  preloaded_session() = std::move(session);
  return {};
}

Result<std::unique_ptr<SqlEngine>> SqlEngine::open(const scan::Source& source, const SqlOptions& options) {
  std::unique_ptr<DuckdbSession> session = std::move(preloaded_session());
  if (session == nullptr) session = STROM_TRY(DuckdbSession::create());
  auto engine = std::make_unique<DuckdbEngine>(source, options, std::move(session));
  STROM_TRY(engine->start());
  return std::unique_ptr<SqlEngine>(std::move(engine));
}

}  // namespace strom::sql
