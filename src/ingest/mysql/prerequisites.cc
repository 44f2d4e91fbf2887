#include "ingest/mysql/prerequisites.h"

#include <set>

#include "base/contains.h"
#include "ingest/mysql/event.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

constexpr uint64_t kShortRetentionSeconds = 86'400;
constexpr std::pair<const char*, std::string_view> kRequiredVariables[] = {{"binlog_format", "ROW"},
                                                                           {"binlog_row_image", "FULL"},
                                                                           {"binlog_row_metadata", "FULL"},
                                                                           {"binlog_row_value_options", ""}};

bool lists_database(const std::string& list, const std::string& database) {
  return (',' + list + ',').contains(',' + database + ',');
}

}  // namespace

Status Prerequisites::load() {
  std::erase_if(readable_, [](const auto& entry) { return !entry.second; });
  const std::string user = STROM_TRY(connection_.query_one("SELECT CURRENT_USER()", 1))[0];
  account_ = quote_name(user.substr(0, user.rfind('@'))) + '@' + quote_name(user.substr(user.rfind('@') + 1));
  const auto rows = STROM_TRY(connection_.query(
      "SHOW GLOBAL VARIABLES WHERE Variable_name LIKE '%log%' OR Variable_name = 'wsrep_on'", 2));
  for (const auto& row : rows) variables_[row[0]] = row[1];

  auto status = BinlogStatus::read(connection_);
  binlog_status_denied_ = status.code() == ErrorCode::kAuthorization;
  if (!binlog_status_denied_ && status.code() != kHistoryLost) binlog_ = STROM_TRY(std::move(status));

  if (variable("log_slave_updates") == "ON" || variable("log_replica_updates") == "ON") return {};
  const Result<bool> replica = is_replica(connection_);
  replica_status_denied_ = replica.code() == ErrorCode::kAuthorization;
  if (!replica.ok() && !replica_status_denied_) return replica.error();
  omits_replicated_changes_ = variable("wsrep_on") == "ON" || (replica.ok() && *replica);
  return {};
}

std::vector<std::string> Prerequisites::format_problems() const {
  std::vector<std::string> problems;
  const bool mariadb = settings_.dialect.mariadb;
  for (const auto& [name, expected] : kRequiredVariables) {
    if (variable(name) == expected) continue;
    problems.push_back(fmt::format("{0} is {1}; run SET {2} {0} = '{3}';{4}", name, variable(name),
                                   mariadb ? "GLOBAL" : "PERSIST", expected,
                                   mariadb ? " and set it in the server's option file" : ""));
  }
  return problems;
}

Result<std::vector<std::string>> Prerequisites::server_problems(const std::vector<SourceTable>& tables) {
  std::vector<std::string> problems = format_problems();
  if (variable("log_bin") != "ON")
    problems.emplace_back("the binlog is off; restart the source with the options log_bin and server_id=1");
  for (const SourceTable& table : tables) {
    std::string problem = logging_problem(table.name.schema);
    if (!problem.empty() && !contains(problems, problem)) problems.push_back(std::move(problem));
  }
  STROM_TRY(add_missing_grants(tables, problems));
  return problems;
}

Status Prerequisites::add_missing_grants(const std::vector<SourceTable>& tables,
                                         std::vector<std::string>& problems) {
  if (STROM_TRY(is_stream_denied())) problems.push_back(missing_grant("REPLICATION SLAVE", "*.*"));
  if (binlog_status_denied_) problems.push_back(missing_grant("REPLICATION CLIENT", "*.*"));
  if (replica_status_denied_ && settings_.dialect.mariadb)
    problems.push_back(missing_grant("SLAVE MONITOR", "*.*"));

  std::set<std::string> denied;
  // The catalog hides tables without privileges.
  const std::string& named = settings_.options.url.database;
  if (tables.empty() && !named.empty() && STROM_TRY(is_denied("SHOW TABLES FROM " + quote_name(named))))
    denied.insert(named);
  for (const SourceTable& table : tables) {
    if (!STROM_TRY(can_select(table.name))) denied.insert(table.name.schema);
  }
  // LOCK TABLES is granted per database. A lock that times out has passed the check of privileges.
  std::set<std::string> tried = denied;
  for (const SourceTable& table : tables) {
    if (!tried.insert(table.name.schema).second) continue;
    const Status locked = connection_.with_read_lock(table.name, [] { return Status(); });
    if (locked.code() == ErrorCode::kAuthorization) denied.insert(table.name.schema);
    if (locked.code() == ErrorCode::kNetwork) return locked.error();
  }
  for (const std::string& database : denied)
    problems.push_back(missing_grant("SELECT, LOCK TABLES", quote_name(database) + ".*"));
  return {};
}

std::vector<model::SourceWarning> Prerequisites::warnings() const {
  std::vector<model::SourceWarning> found;
  const uint64_t retention = parse_number<uint64_t>(variable("binlog_expire_logs_seconds")).value_or(0);
  if (retention > 0 && retention < kShortRetentionSeconds) {
    found.push_back(
        {"binlog_retention",
         fmt::format("the source keeps its binlog for {} s, so a longer copy or outage needs a repair",
                     retention),
         "raise binlog_expire_logs_seconds"});
  }
  if (variable("sync_binlog") != "1") {
    found.push_back({"binlog_not_synced",
                     "after a power loss, the source may have rows that its binlog lacks",
                     "set sync_binlog=1, or resync after a power loss"});
  }
  if (!binlog_.only_databases.empty() || !binlog_.ignored_databases.empty()) {
    found.push_back(
        {"binlog_filter",
         "the binlog omits TRUNCATE and other DDL of sessions whose default database is filtered out",
         "remove binlog_do_db and binlog_ignore_db"});
  }
  return found;
}

std::string Prerequisites::logging_problem(const std::string& database) const {
  if (omits_replicated_changes_) {
    return fmt::format(
        "the source is a replica that does not log what it replicates; restart it with the option {}",
        variables_.contains("log_replica_updates") ? "log_replica_updates" : "log_slave_updates");
  }
  if (!binlog_.only_databases.empty()) {
    if (lists_database(binlog_.only_databases, database)) return {};
    return "the binlog omits the database; restart the source with the option binlog_do_db=" + database;
  }
  if (!lists_database(binlog_.ignored_databases, database)) return {};
  return "the binlog omits the database; restart the source without the option binlog_ignore_db=" + database;
}

Result<bool> Prerequisites::can_select(const SourceName& name) {
  // The server says that a table does not exist only to a user who may read the whole database.
  for (const SourceName& object : {SourceName{name.schema, ""}, name}) {
    if (!readable_.contains(object)) {
      const std::string table =
          quote_table({object.schema, object.table.empty() ? "strom: no such table" : object.table});
      const bool denied = STROM_TRY(is_denied(fmt::format("SELECT * FROM {} LIMIT 0", table)));
      readable_[object] = !denied;
    }
    if (readable_[object]) return true;
  }
  return false;
}

std::string Prerequisites::missing_grant(std::string_view privileges, std::string_view object) const {
  return fmt::format("the user lacks a privilege; run GRANT {} ON {} TO {};", privileges, object, account_);
}

std::string Prerequisites::variable(const std::string& name) const {
  const auto found = variables_.find(name);
  return found == variables_.end() ? "" : found->second;
}

// Trying an operation also covers privileges from roles and wildcards.
Result<bool> Prerequisites::is_denied(std::string_view sql) {
  const Status status = connection_.execute(sql);
  if (status.code() == ErrorCode::kNetwork) return status.error();
  return status.code() == ErrorCode::kAuthorization;
}

Result<bool> Prerequisites::is_stream_denied() const {
  Connection stream = STROM_TRY(Connection::open(settings_));
  STROM_TRY(stream.request_binlog(binlog_.file, kFirstEventOffset, AtEnd::kStop));
  return stream.read_event().code() == ErrorCode::kAuthorization;
}

}  // namespace strom::ingest::mysql
