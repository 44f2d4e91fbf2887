#include "ingest/postgres/slot.h"

#include "base/logging.h"
#include "ingest/postgres/replica_identity.h"

namespace strom::ingest::postgres {

namespace {

constexpr int64_t kLargeRetainedBytes = int64_t{1} << 30;
constexpr std::chrono::seconds kAbandonedAfter{8};

std::string raise_setting(std::string_view setting, int value) {
  return fmt::format(
      "{0} is {1}, and all are in use; run `ALTER SYSTEM SET {0} = {2};` and restart PostgreSQL", setting,
      value, value + 10);
}

}  // namespace

Result<std::vector<std::string>> Slot::check() {
  const Record server = STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT current_setting('wal_level') AS wal_level, rolsuper OR rolreplication AS may_replicate,
             current_setting('max_replication_slots') AS max_slots,
             current_setting('max_wal_senders') AS max_senders,
             (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> {0}) AS slots,
             (SELECT count(*) FROM pg_stat_replication WHERE application_name <> {0}) AS senders,
             quote_ident(rolname) AS sql_user, quote_ident(current_database()) AS sql_database,
             has_database_privilege(current_database(), 'CREATE') AS may_create
      FROM pg_roles WHERE rolname = current_user)",
                                                                 quote_text(name_))));
  std::vector<std::string> problems;
  if (server.text("wal_level") != "logical") {
    problems.push_back(
        fmt::format("wal_level is {}; run `ALTER SYSTEM SET wal_level = logical;` and restart PostgreSQL",
                    server.text("wal_level")));
  }
  if (const int limit = server.number<int>("max_slots"); server.number<int>("slots") >= limit)
    problems.push_back(raise_setting("max_replication_slots", limit));
  if (const int limit = server.number<int>("max_senders"); server.number<int>("senders") >= limit)
    problems.push_back(raise_setting("max_wal_senders", limit));
  // Hosted services grant replication through a role of their own.
  if (!server.flag("may_replicate") && !Session::open(options_, Session::Mode::kReplication).ok())
    problems.push_back(fmt::format("user {0} may not replicate; run `ALTER ROLE {0} REPLICATION;`",
                                   server.text("sql_user")));
  STROM_TRY(check_publication(server, problems));
  return problems;
}

Status Slot::check_publication(const Record& server, std::vector<std::string>& problems) {
  const std::vector<Record> found =
      STROM_TRY(session_.query("SELECT pubinsert AND pubupdate AND pubdelete AND pubtruncate AS complete "
                               "FROM pg_publication WHERE pubname = " +
                               quote_text(publication_.name)));
  const std::string name = quote_name(publication_.name);
  if (publication_.own) {
    if (!found.empty() || server.flag("may_create")) return {};
    problems.push_back(
        fmt::format("user {0} may not create a publication; run `GRANT CREATE ON DATABASE {1} TO {0};`",
                    server.text("sql_user"), server.text("sql_database")));
  } else if (found.empty()) {
    problems.push_back(fmt::format(
        "publication {0} not found; run `CREATE PUBLICATION {0} WITH (publish_via_partition_root = true);`",
        name));
  } else if (!found.front().flag("complete")) {
    // Row filters and column lists, too, restrict a table only once its updates are published.
    const std::vector<Record> endangered = STROM_TRY(
        session_.query(fmt::format(R"(
        SELECT c.oid::regclass AS sql_name
        FROM pg_publication p CROSS JOIN pg_get_publication_tables(p.pubname::text) t
        LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = t.relid
        LEFT JOIN pg_partition_tree(t.relid) part ON true JOIN pg_class c ON c.oid = coalesce(part.relid, t.relid)
        WHERE p.pubname = {} AND coalesce({}, to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NOT NULL
        LIMIT 1)",
                                   quote_text(publication_.name), identity_fault_sql(kPublishesStoredSql))));
    if (!endangered.empty()) {
      problems.push_back(
          fmt::format("publication {} omits changes, and publishing them could make the updates of table {} "
                      "fail; name a new publication in --from",
                      name, endangered.front().text("sql_name")));
      return {};
    }
    problems.push_back(
        fmt::format("publication {0} omits changes; run `ALTER PUBLICATION {0} SET (publish = 'insert, "
                    "update, delete, truncate');`",
                    name));
  }
  return {};
}

Result<LogRetention> Slot::retention() {
  const Record slot = STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT size = '-1' AS unbounded, pg_current_wal_lsn() - restart_lsn AS bytes, safe_wal_size
      FROM current_setting('max_slot_wal_keep_size') size
      LEFT JOIN pg_replication_slots ON slot_name = {})",
                                                               quote_text(name_))));
  LogRetention retention;
  if (slot.flag("unbounded")) {
    retention.warnings.push_back(
        {.code = "unbounded_wal",
         .message =
             "max_slot_wal_keep_size is not set, so a paused or stopped pipeline can fill PostgreSQL's disk",
         .remedy = "run `ALTER SYSTEM SET max_slot_wal_keep_size = '50GB';` with a size that fits, then "
                   "`SELECT pg_reload_conf();`"});
  }
  if (slot.text("bytes").empty()) return retention;
  const auto bytes = slot.number<int64_t>("bytes");
  retention.bytes = bytes;
  const bool near_limit =
      !slot.text("safe_wal_size").empty() && slot.number<int64_t>("safe_wal_size") < bytes / 4;
  if (near_limit || bytes >= kLargeRetainedBytes) {
    retention.warnings.push_back(
        {.code = "retained_wal",
         .message = fmt::format("slot {} retains {} MiB of WAL{}", name_, bytes >> 20,
                                near_limit ? ", and is close to max_slot_wal_keep_size" : ""),
         .remedy = "resume or resync stopped tables, and end long transactions in the source",
         .urgent = near_limit});
  }
  return retention;
}

Result<History::Identity> Slot::identify() {
  const Record server = STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT system_identifier, ltrim(left(pg_walfile_name(pg_current_wal_lsn()), 8), '0') AS timeline,
             coalesce((SELECT concat(oid, '.', xmin) FROM pg_publication WHERE pubname = {}), 'none') AS version
      FROM pg_control_system())",
                                                                 quote_text(publication_.name))));
  return History::Identity{server.text("system_identifier"), server.text("timeline"), server.text("version")};
}

Status Slot::create(const Catalog& catalog) {
  const std::vector<std::string> problems = STROM_TRY(check());
  if (!problems.empty()) return make_error(ErrorCode::kInvalidConfig, "{}", fmt::join(problems, "; "));
  STROM_TRY(drop());
  if (publication_.own) {
    // FOR ALL TABLES would make updates fail in every table without a primary key.
    std::string tables;
    for (const auto& [id, relation] : catalog.relations()) {
      if (relation.table.problem.empty()) tables += (tables.empty() ? "FOR TABLE " : ", ") + relation.scope();
    }
    const std::string statement = fmt::format(
        "CREATE PUBLICATION {} {} WITH (publish_via_partition_root = true{})", quote_name(publication_.name),
        tables,
        session_.major_version() >= kGeneratedColumnsVersion ? ", publish_generated_columns = stored" : "");
    if (!STROM_TRY(publish_unblocked(statement)))
      return make_error(ErrorCode::kRequestTimeOut,
                        "creating publication {} waits for a table's lock in PostgreSQL; see pg_locks",
                        name_);
  }
  const auto created = session_.query(
      fmt::format("SET LOCAL lock_timeout = '60s'; SELECT pg_create_logical_replication_slot({}, 'pgoutput')",
                  quote_text(name_)));
  if (created.ok()) return {};
  if (!session_.lock_timed_out()) return created.error();
  return make_error(ErrorCode::kRequestTimeOut,
                    "creating slot {} waits for an open transaction in PostgreSQL; see pg_stat_activity and "
                    "pg_prepared_xacts",
                    name_);
}

Status Slot::release() {
  constexpr int kAttempts = 200;
  const std::string sql =
      "SELECT pg_terminate_backend(active_pid), pg_sleep(0.05) FROM pg_replication_slots WHERE active AND "
      "slot_name = " +
      quote_text(name_);
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    if (STROM_TRY(session_.query(sql)).empty()) return {};
  }
  return make_error(ErrorCode::kRequestTimeOut, "slot {} is in use; see active_pid in pg_replication_slots",
                    name_);
}

Status Slot::drop() {
  STROM_TRY(release());
  STROM_TRY(session_.query(
      "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = " +
      quote_text(name_)));
  // The pipeline may have had its own publication before its URL named another.
  if (publication_.own || publication_.name != name_)
    STROM_TRY(session_.query("DROP PUBLICATION IF EXISTS " + quote_name(name_)));
  return {};
}

Status Slot::drop_if_abandoned() {
  const std::string idle =
      " FROM pg_replication_slots WHERE NOT active AND database = current_database() AND slot_name = " +
      quote_text(name_);
  const std::vector<Record> found = STROM_TRY(session_.query("SELECT confirmed_flush_lsn AS lsn" + idle));
  const std::string position = found.empty() ? "" : found.front().text("lsn");
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(idle_position_, position) != position) idle_since_ = now;
  if (position.empty() || now - idle_since_ < kAbandonedAfter) return {};
  if (!STROM_TRY(session_.query("SELECT pg_drop_replication_slot(slot_name)" + idle)).empty())
    log_info("ingest", "dropped the slot of a lost history slot={}", name_);
  return {};
}

Status Slot::check_database() {
  const std::vector<Record> found = STROM_TRY(session_.query(
      "SELECT database FROM pg_replication_slots WHERE database <> current_database() AND slot_name = " +
      quote_text(name_)));
  if (found.empty()) return {};
  return make_error(kHistoryLost, "its slot is in database {}", found.front().text("database"));
}

Result<bool> Slot::publish(const Relation& relation) {
  // The first lock blocks no writer, and waits long enough to cancel an autovacuum. The second ensures that
  // no transaction is published in part.
  return publish_unblocked(fmt::format(R"(
      SET LOCAL lock_timeout = '1500ms'; LOCK TABLE {0} IN SHARE UPDATE EXCLUSIVE MODE;
      SET LOCAL lock_timeout = '100ms'; LOCK TABLE {0} IN SHARE MODE;
      ALTER PUBLICATION {1} ADD TABLE {0})",
                                       relation.scope(), quote_name(publication_.name)));
}

// A table may have changed since the catalog was read. The statements' locks prevent further changes.
Result<bool> Slot::publish_unblocked(const std::string& statements) {
  const auto attempt = [&]() -> Status {
    STROM_TRY(session_.query("BEGIN; " + statements));
    for (const Record& table : STROM_TRY(blocked_tables())) STROM_TRY(session_.query(unpublish_sql(table)));
    STROM_TRY(session_.query("COMMIT"));
    return {};
  };
  const Status published = attempt();
  if (published.ok()) return true;
  const bool was_locked = session_.lock_timed_out();
  if (session_.query("ROLLBACK").ok() && was_locked) return false;
  return published.error();
}

// This does not use the catalog, which lacks a table that was renamed or has become a partition.
Result<std::vector<Record>> Slot::blocked_tables() {
  return session_.query(fmt::format(R"(
      WITH RECURSIVE tree(id, member, publishes_stored) AS (
          SELECT r.prrelid, r.prrelid, {} FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid
          WHERE p.pubname = {}
          UNION ALL
          SELECT id, c.oid, publishes_stored FROM tree JOIN pg_inherits h ON h.inhparent = member
          JOIN pg_class c ON c.oid = h.inhrelid AND c.relispartition)
      SELECT DISTINCT id::regclass AS sql_name FROM tree JOIN pg_class c ON c.oid = member WHERE {} IS NOT NULL)",
                                    kPublishesStoredSql, quote_text(publication_.name),
                                    identity_fault_sql("publishes_stored")));
}

std::string Slot::unpublish_sql(const Record& table) const {
  return fmt::format("ALTER PUBLICATION {} DROP TABLE ONLY {}", quote_name(publication_.name),
                     table.text("sql_name"));
}

bool Slot::try_unpublish(const Record& table) {
  const auto dropped = session_.query("SET LOCAL lock_timeout = '1500ms'; " + unpublish_sql(table));
  if (!dropped.ok())
    log_warn("ingest", "failed to unpublish a table slot={} table={} reason={}", name_,
             table.text("sql_name"), dropped.error().message);
  return dropped.ok();
}

Status Slot::unpublish_blocked() {
  if (!publication_.own) return {};
  for (const Record& table : STROM_TRY(blocked_tables())) {
    if (!try_unpublish(table)) continue;  // The next call retries.
    log_warn("ingest", "unpublished a table whose updates PostgreSQL refused slot={} table={}", name_,
             table.text("sql_name"));
  }
  return {};
}

Status Slot::unpublish_unselected() {
  if (!publication_.own) return {};
  const std::vector<Record> tables = STROM_TRY(session_.query(R"(
      SELECT n.nspname, c.relname, c.oid::regclass AS sql_name
      FROM pg_publication p JOIN pg_publication_rel r ON r.prpubid = p.oid
      JOIN pg_class c ON c.oid = r.prrelid JOIN pg_namespace n ON n.oid = c.relnamespace
      WHERE p.pubname = )" + quote_text(publication_.name)));
  for (const Record& table : tables) {
    if (options_.selects({table.text("nspname"), table.text("relname")})) continue;
    try_unpublish(table);  // If it fails, the driver ignores the changes, and the next worker retries.
  }
  return {};
}

Result<LogPosition> Slot::confirmed() {
  const std::vector<Record> found =
      STROM_TRY(session_.query("SELECT confirmed_flush_lsn - '0/0' AS lsn, wal_status FROM "
                               "pg_replication_slots WHERE database = current_database() AND slot_name = " +
                               quote_text(name_)));
  if (found.empty()) return make_error(kHistoryLost, "replication slot {} not found", name_);
  if (found.front().text("wal_status") == "lost")
    return make_error(kHistoryLost, "PostgreSQL has invalidated slot {}; check max_slot_wal_keep_size",
                      name_);
  return found.front().number<LogPosition>("lsn");
}

Result<Session> Slot::start_stream(LogPosition from) {
  STROM_TRY(release());
  Session stream = STROM_TRY(Session::open(options_, Session::Mode::kReplication));
  const Record locale = STROM_TRY(session_.query_one("SHOW lc_monetary"));
  STROM_TRY(stream.query("SET lc_monetary = " + quote_text(locale.text("lc_monetary"))));
  // Replication commands have no escape strings.
  std::string publication;
  for (const char c : quote_name(publication_.name)) publication.append(c == '\'' ? 2 : 1, c);
  STROM_TRY(stream.query(
      fmt::format("START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', publication_names '{}')",
                  quote_name(name_), lsn_text(from), publication)));
  return stream;
}

}  // namespace strom::ingest::postgres
