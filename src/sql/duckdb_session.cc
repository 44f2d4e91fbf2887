// The instance, its settings and its parser. duckdb_statement.cc binds and runs statements.
#include "sql/duckdb_session.h"

#include <algorithm>

#include "base/display_text.h"
#include "sql/corrections/duckdb_corrections.h"
#include "sql/duckdb_callbacks.h"

namespace strom::sql {

namespace {

std::vector<std::string> assignments_of(const DuckdbSettings& settings) {
  std::vector<std::string> all;
  if (settings.memory_bytes > 0) all.push_back(fmt::format("memory_limit = '{}B'", settings.memory_bytes));
  all.push_back("temp_directory = " + string_literal(settings.spill_directory));
  if (!settings.locked) {
    all.insert(all.end(), {"enable_progress_bar_print = false", "enable_progress_bar = true"});
    return all;
  }
  all.push_back(fmt::format("max_temp_directory_size = '{}B'", settings.spill_bytes));
  // The sandbox check refuses SET, so only set_time_zone() and ExpressionMerging use the exceptions.
  all.insert(all.end(), {"autoload_known_extensions = false", "allow_persistent_secrets = false",
                         "GLOBAL TimeZone = 'UTC'", "allowed_configs = ['TimeZone', 'disabled_optimizers']",
                         "enable_external_access = false", "lock_configuration = true"});
  return all;
}

SqlToken::Kind token_kind(DUCKDB_V2_TOKEN_TYPE type) {
  switch (type) {
    case DUCKDB_V2_TOKEN_TYPE_KEYWORD:
      return SqlToken::Kind::kKeyword;
    case DUCKDB_V2_TOKEN_TYPE_IDENTIFIER:
      return SqlToken::Kind::kIdentifier;
    case DUCKDB_V2_TOKEN_TYPE_STRING_LITERAL:
      return SqlToken::Kind::kString;
    case DUCKDB_V2_TOKEN_TYPE_TERMINATOR:
      return SqlToken::Kind::kTerminator;
    default:
      return SqlToken::Kind::kOther;
  }
}

}  // namespace

Result<std::unique_ptr<DuckdbSession>> DuckdbSession::create() {
  STROM_TRY(load_duckdb());
  std::unique_ptr<DuckdbSession> session(new DuckdbSession);
  STROM_TRY(session->start());
  return session;
}

Status DuckdbSession::start() {
  const duckdb_v2_str memory = duckdb_text(":memory:");
  STROM_TRY(STROM_DUCKDB_CALL(environment_create, environment_.out()));
  STROM_TRY(STROM_DUCKDB_CALL(instance_create, environment_.get(), instance_.out()));
  STROM_TRY(STROM_DUCKDB_CALL(instance_attach, instance_.get(), nullptr, &memory, nullptr, true));
  STROM_TRY(reconnect());
  for (const char* assignment : {"autoinstall_known_extensions = false", "TimeZone = 'UTC'"})
    STROM_TRY(strings(fmt::format("SET {}", assignment)));
  return register_corrections(connection());
}

Status DuckdbSession::reconnect() {
  STROM_TRY(STROM_DUCKDB_CALL(connection_create, instance_.get(), connection_.out()));
  // This is the first replacement scan, so no other one sees a probe.
  return register_replacement(
      connection(), this,
      [](duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context, DuckdbErrorOut) {
        auto& session = state_of<DuckdbSession>(STROM_DUCKDB(replacement_scan_get_user_data), info);
        if (session.probe_ == nullptr) return;
        if (Status answered = session.answer_probe(info, context); !answered.ok())
          session.probe_->outcome = std::move(answered);
      });
}

Status DuckdbSession::set_time_zone(const std::string& name) {
  if (!name.contains('\0') && strings("SET TimeZone = " + string_literal(name)).ok()) return {};
  return make_error(kQueryInvalid, "unknown time zone '{}'; expected a name such as Europe/Berlin",
                    excerpt(name));
}

Status DuckdbSession::configure(const DuckdbSettings& settings) {
  for (const std::string& assignment : assignments_of(settings)) STROM_TRY(strings("SET " + assignment));
  return {};
}

Result<SqlTokens> DuckdbSession::tokenize(std::string_view text, bool* unterminated) {
  if (text.contains('\0')) return make_error(kQueryInvalid, "the SQL text contains a NUL byte");
  const duckdb_v2_str sql = duckdb_text(text);
  auto iterator = STROM_DUCKDB_OWNER(token_iterator);
  STROM_TRY(STROM_DUCKDB_CALL(tokenize_sql, connection(), &sql, iterator.out()));
  if (unterminated != nullptr) {
    STROM_TRY(STROM_DUCKDB_CALL(token_iterator_ends_unterminated, iterator.get(), unterminated));
  }
  SqlTokens tokens;
  while (true) {
    DUCKDB_V2_TOKEN_TYPE type{};
    idx_t start = 0;
    idx_t length = 0;
    STROM_TRY(STROM_DUCKDB_CALL(token_iterator_next, iterator.get(), &type, &start, &length));
    if (type == DUCKDB_V2_TOKEN_TYPE_END_OF_INPUT) return tokens;
    if (type == DUCKDB_V2_TOKEN_TYPE_COMMENT) continue;
    const std::string_view token = text.substr(start, length);
    tokens.push_back({token_kind(type), token, to_upper(token)});
  }
}

Result<DuckdbStatement> DuckdbSession::parse(const std::string& text) {
  auto iterator = STROM_DUCKDB_OWNER(statement_iterator);
  DuckdbStatement statement = STROM_DUCKDB_OWNER(sql_statement);
  STROM_TRY(STROM_DUCKDB_CALL(parse_sql, connection(), text.c_str(), iterator.out()));
  STROM_TRY(STROM_DUCKDB_CALL(statement_iterator_next, iterator.get(), statement.out()));
  if (statement.get() == nullptr) return make_error(kQueryInvalid, "expected a SQL statement, found none");
  return statement;
}

Result<DUCKDB_V2_STATEMENT_TYPE> DuckdbSession::type_of(const DuckdbStatement& statement) {
  DUCKDB_V2_STATEMENT_TYPE type{};
  STROM_TRY(STROM_DUCKDB_CALL(sql_statement_get_type, statement.get(), &type));
  return type;
}

Status DuckdbSession::bind_probe(Probe& probe) {
  const DuckdbStatement statement = STROM_TRY(parse("FROM " + quoted_name(probe.name)));
  probe_ = &probe;
  const auto bound = bind(statement);
  probe_ = nullptr;
  if (probe.outcome) return *probe.outcome;
  return bound.ok() ? Status() : Status(bound.error());
}

Status DuckdbSession::answer_probe(duckdb_v2_replacement_scan_info_handle info,
                                   duckdb_v2_context_handle context) {
  // A view that is being probed may name other tables.
  if (STROM_TRY(replaced_name(info)) != probe_->name) return {};
  const duckdb_v2_str nothing = duckdb_text("SELECT 1");
  probe_->outcome = probe_->use ? probe_->use(context) : Status();
  return STROM_DUCKDB_CALL(replacement_scan_set_subquery, info, &nothing);
}

Result<bool> DuckdbSession::has_table(const SqlName& name) {
  if (name.empty() || std::ranges::any_of(name, &std::string::empty)) return false;
  Probe probe{name, {}};
  // A view that fails to bind exists nonetheless.
  if (const Status bound = bind_probe(probe); !bound.ok() && probe.outcome) return bound.error();
  return !probe.outcome;
}

Result<bool> DuckdbSession::has_schema(const std::string& name) {
  const auto found = STROM_TRY(strings(
      fmt::format("SELECT schema_name FROM duckdb_schemas() WHERE lower(database_name) = lower({0}) OR "
                  "(lower(schema_name) = lower({0}) AND database_name IN (current_database(), 'system'))",
                  string_literal(name))));
  return !found.empty();
}

Status DuckdbSession::with_context(ContextUser use) {
  Probe probe{{"strom context", "probe"}, std::move(use)};
  STROM_TRY(bind_probe(probe));
  if (!probe.outcome) return make_error(kQueryInvalid, "the name {} is reserved", quoted_name(probe.name));
  return {};
}

std::optional<double> DuckdbSession::progress() {
  double percent = -1;
  uint64_t done = 0;
  uint64_t total = 0;
  const Status read = STROM_DUCKDB_CALL(connection_progress_get, connection(), &percent, &done, &total);
  if (!read.ok() || !(percent >= 0)) return std::nullopt;
  return std::min(percent / 100, 1.0);
}

}  // namespace strom::sql
