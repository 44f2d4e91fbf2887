#include "serve/key_query.h"

#include "model/source_names.h"
#include "serve/keys/read_rows.h"
#include "serve/user_connections.h"
#include "serve/workers/errors.h"

namespace strom::serve {

using async::Deadline;
using async::Task;

namespace {

// A bucket that is unavailable for this long fails the query, as it fails a worker's.
constexpr async::Duration kMaxKeyQueryTime = std::chrono::seconds(30);
constexpr int kMaxKeyPlans = 3;  // of one execution, while its table keeps changing

std::shared_ptr<const KeyDescription> plan_description(const KeyDescription& query, SqlDialect dialect) {
  const auto column = [](std::string name) {
    return KeyColumn{std::move(name), model::DataType::string(), "VARCHAR"};
  };
  KeyDescription description{.columns = {column("QUERY PLAN")},
                             .parameters = query.parameters,
                             .parameter_oids = query.parameter_oids};
  if (dialect == SqlDialect::kDuckdb) description.columns = {column("explain_key"), column("explain_value")};
  return std::make_shared<const KeyDescription>(std::move(description));
}

std::vector<format::RowValue> plan_lines(const std::string& access, size_t keys, size_t rows, bool analyze,
                                         SqlDialect dialect) {
  const std::string counts = fmt::format("  Keys: {}, rows: {}. No query worker is used.", keys, rows);
  if (dialect == SqlDialect::kPostgres) return {format::RowValue{{access}}, format::RowValue{{counts}}};
  return {format::RowValue{{analyze ? "analyzed_plan" : "physical_plan", access + "\n" + counts + "\n"}}};
}

// Nothing if a worker should try. It then reports what is wrong with the statement or the table.
std::optional<Error> final_error(const Error& error, Deadline deadline) {
  if (deadline.stopped()) return make_error(kQueryInterrupted, "the query was cancelled");
  if (error.code == kQueryDenied || error.code == kQueryLoginFailed) return error;
  if (error.code == ErrorCode::kRetriableAuthenticate) return Error{kQueryLoginFailed, error.message};
  // A key that cannot be encoded is kCorruptRecord.
  if (client::may_pass(error.code) && error.code != ErrorCode::kCorruptRecord)
    return Error{kQueryFailed, error.message, error.cause};
  return std::nullopt;
}

}  // namespace

struct KeyQuery::State {
  State(std::string_view sql, KeyQueryContext session)
      : context(std::move(session)), statement(parse_key_statement(sql, context.dialect)) {
    explains = statement.ok() ? statement->explain : explains_query(sql);
    if (!statement.ok()) reason = statement.error().message;
    resolve_name();
  }

  void resolve_name() {
    name = statement.ok() ? table_of(*statement, context) : statement.error();
    if (!name.ok()) reason = name.error().message;
  }

  // It finds a mirrored table by its source's name, unless its own has a hash or a database has that of the
  // schema.
  Task<Result<TableLease>> find_mirror(UserConnection& user, Error missing, Deadline deadline) {
    if (name->must_be_unique) co_return missing;
    const std::string source = name->path.to_string();
    const std::string home = context.public_database.empty() ? context.database : context.public_database;
    for (const std::string_view wanted : {std::string_view(source), std::string_view(name->path.table)}) {
      const auto table = co_await user.table_ignoring_case(model::TablePath{home, model::target_stem(wanted)},
                                                           false, deadline);
      const std::string* own =
          table.ok() ? (*table)->info().custom_properties.find(model::kSourceNameKey) : nullptr;
      if (own != nullptr && *own == source) co_return table;
    }
    co_return missing;
  }

  // Makes `plan` and `description` fit the table.
  Status prepare(const TableLease& table) {
    if (planned.lock() != table) {
      planned = table;
      plan = plan_keys(*statement, table->info(), context.dialect);
      if (plan.ok())
        description = explains ? plan_description(*plan->description, context.dialect) : plan->description;
    }
    return plan.ok() ? Status() : plan.error();
  }

  Task<Result<KeyResult>> execute(UserConnection& user, std::span<const KeyParameter> parameters,
                                  Deadline deadline) {
    auto found = co_await user.table_ignoring_case(name->path, name->must_be_unique, deadline);
    if (found.code() == ErrorCode::kDatabaseNotExist)
      found = co_await find_mirror(user, found.error(), deadline);
    const TableLease table = STROM_CO_TRY(std::move(found));
    STROM_CO_TRY(prepare(table));
    BoundKeyPlan bound = STROM_CO_TRY(bind_keys(*statement, *plan, table->info(), {context, parameters}));
    const size_t keys = bound.keys.size();
    const bool has_several_texts = bound.least_rows > 0;
    std::string warning = co_await table->ingest_warning(deadline);
    const std::optional<model::SourcePosition> settled = table->settled();
    // A prefix or an indexed value has any number of rows.
    const size_t wanted_rows = plan->access != KeyPlan::Access::kPrimaryKey ? SIZE_MAX
                               : bound.least_rows > 0                       ? bound.least_rows
                                                                            : keys;
    std::string doubt;
    auto rows = co_await read_rows(*table, *plan, std::move(bound.keys), deadline);
    if (rows.ok() && rows->size() < bound.least_rows && plan->after_miss == nullptr) {
      doubt = fmt::format("{} may store a missing key with another text", table->info().path);
    } else if (rows.ok() && rows->size() < bound.least_rows) {
      bound = STROM_CO_TRY(bind_keys(*statement, *plan->after_miss, table->info(), {context, parameters}));
      rows = co_await read_rows(*table, *plan->after_miss, std::move(bound.keys), deadline);
    }
    outdated = rows.code() == kTableAltered || rows.code() == ErrorCode::kTableNotExist ||
               rows.code() == ErrorCode::kSchemaNotExist;
    if (outdated) user.refresh(table->info().path);
    if (!rows.ok()) co_return std::move(rows).error();
    if (settled && has_several_texts && rows->size() > 1 && has_repeated_key(*plan, *rows))
      doubt = fmt::format("the source of {} is changing the text of a key", table->info().path);
    if (doubt.empty() && settled && rows->size() < wanted_rows &&
        !co_await table->has_settled(*settled, deadline))
      doubt = fmt::format("an unfinished transaction of the source of {} may insert a missing row again",
                          table->info().path);
    if (!doubt.empty() && context.has_workers) co_return Error{kDeclined, std::move(doubt)};
    KeyResult result{.description = description, .rows = *std::move(rows)};
    STROM_CO_TRY(finish_rows(*statement, *plan, table->info(), bound, result.rows));
    if (!warning.empty()) result.warnings.push_back(std::move(warning));
    if (!doubt.empty()) result.warnings.push_back(std::move(doubt));
    if (!plan->warning.empty()) result.warnings.push_back(plan->warning);
    if (explains) {
      result.rows = plan_lines(describe_access(*plan, table->info()), keys, result.rows.size(),
                               statement->analyze, context.dialect);
    }
    co_return result;
  }

  // Succeeds if the query is only declined.
  Status decline(const Error& error, Deadline deadline) {
    reason = error.message;
    // Only EXPLAIN ANALYZE needs the rows.
    if (explains && !statement->analyze && !deadline.stopped()) return {};
    std::optional<Error> failure = final_error(error, deadline);
    return failure ? Status(*std::move(failure)) : Status();
  }

  KeyQueryContext context;
  const Result<KeyStatement> statement;
  bool explains = false;
  Result<KeyTableName> name = Error{};
  std::weak_ptr<CachedTable> planned;
  Result<KeyPlan> plan = Error{};
  std::shared_ptr<const KeyDescription> description;
  bool outdated = false;  // The last execution has found that its table has changed.
  std::string reason;
};

KeyQuery::KeyQuery(std::string_view sql, KeyQueryContext context)
    : state_(std::make_unique<State>(sql, std::move(context))) {}
KeyQuery::KeyQuery(KeyQuery&&) noexcept = default;
KeyQuery& KeyQuery::operator=(KeyQuery&&) noexcept = default;
KeyQuery::~KeyQuery() = default;

bool KeyQuery::is_candidate() const { return state_->name.ok(); }

void KeyQuery::set_context(std::string_view database, bool utc) {
  state_->context.utc = utc;
  if (state_->context.database == database) return;
  state_->context.database = database;
  state_->resolve_name();
}

Task<Result<std::shared_ptr<const KeyDescription>>> KeyQuery::describe(UserConnection& user,
                                                                       Deadline deadline) {
  State& state = *state_;
  if (!is_candidate()) co_return std::shared_ptr<const KeyDescription>();
  deadline = deadline.earlier(user.connection().loop().now() + kMaxKeyQueryTime);
  auto table = co_await user.table_ignoring_case(state.name->path, state.name->must_be_unique, deadline);
  if (table.code() == ErrorCode::kDatabaseNotExist)
    table = co_await state.find_mirror(user, table.error(), deadline);
  const Status prepared = table.ok() ? state.prepare(*table) : Status(table.error());
  if (prepared.ok()) co_return state.description;
  STROM_CO_TRY(state.decline(prepared.error(), deadline));
  co_return std::shared_ptr<const KeyDescription>();
}

Task<Result<KeyResult>> KeyQuery::run(UserConnection& user, std::span<const KeyParameter> parameters,
                                      Deadline deadline) {
  State& state = *state_;
  if (!is_candidate()) co_return KeyResult{};
  deadline = deadline.earlier(user.connection().loop().now() + kMaxKeyQueryTime);
  for (int plans = 1;; ++plans) {
    state.outdated = false;
    Result<KeyResult> result = co_await state.execute(user, parameters, deadline);
    if (result.ok()) {
      state.reason.clear();
      co_return result;
    }
    if (state.outdated && plans < kMaxKeyPlans) continue;
    STROM_CO_TRY(state.decline(result.error(), deadline));
    co_return KeyResult{};
  }
}

std::string KeyQuery::explanation() const {
  if (!state_->explains || state_->reason.empty()) return {};
  return "This is not a query by key, so a query worker runs it: " + state_->reason;
}

}  // namespace strom::serve
