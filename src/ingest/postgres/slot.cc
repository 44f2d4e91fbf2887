#include "ingest/postgres/slot.h"

#include "base/logging.h"
#include "ingest/postgres/catalog_query.h"

namespace strom::ingest::postgres {

namespace {

constexpr int64_t kLargeRetainedBytes = int64_t{1} << 30;
constexpr int kFailoverSlotsVersion = 17;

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
             quote_ident(rolname) AS sql_user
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
  if (!server.flag("may_replicate") && !session_.open_another(Session::Mode::kReplication).ok())
    problems.push_back(fmt::format("user {0} may not replicate; run `ALTER ROLE {0} REPLICATION;`",
                                   server.text("sql_user")));
  return problems;
}

Result<LogRetention> Slot::retention() {
  const Record slot = STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT size = '-1' AS unbounded, pg_size_bytes(size) AS max_bytes,
             pg_current_wal_lsn() - restart_lsn AS bytes, safe_wal_size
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
  } else {
    retention.limit = slot.number<int64_t>("max_bytes");
  }
  STROM_TRY(check_standbys(retention.warnings));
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

// A logical sender has a database, and a physical one has none.
Status Slot::check_standbys(std::vector<model::SourceWarning>& warnings) {
  const Record server = STROM_TRY(session_.query_one(R"(
      SELECT current_setting('synchronized_standby_slots', true) AS awaited, count(*) AS standbys,
             string_agg(slot_name, ',' ORDER BY slot_name) AS slots
      FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
      LEFT JOIN pg_replication_slots ON active_pid = pid AND NOT temporary
      WHERE a.datid IS NULL AND r.application_name NOT IN ('pg_basebackup', 'pg_receivewal'))"));
  if (server.number<int>("standbys") == 0 || !server.text("awaited").empty()) return {};
  std::string remedy =
      "let a standby catch up before you promote it; from PostgreSQL 17 on, give it a slot and "
      "list that in synchronized_standby_slots";
  if (session_.major_version() >= kFailoverSlotsVersion && !server.text("slots").empty()) {
    remedy = fmt::format(
        "to make the pipeline wait for them, run `ALTER SYSTEM SET synchronized_standby_slots = '{}';`, "
        "then `SELECT pg_reload_conf();`",
        server.text("slots"));
  }
  warnings.push_back({.code = "lagging_standby",
                      .message =
                          "the source's standbys can lag behind the pipeline, which stops after a failover "
                          "that loses ingested changes",
                      .remedy = std::move(remedy)});
  return {};
}

Result<ServerState> Slot::inspect(uint32_t known_timeline) {
  const Publication publication = Publication::of(options_);
  const Record found =
      STROM_TRY(session_.query_one(fmt::format(R"(
      SELECT system_identifier, d.oid AS database, pg_current_wal_flush_lsn() - '0/0' AS flushed,
             ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint AS timeline,
             (extract(epoch FROM pg_postmaster_start_time()) * 1e6)::bigint AS started,
             coalesce((SELECT concat(oid, '.', xmin) FROM pg_publication WHERE pubname = {}), 'none') AS publication,
             (SELECT oid FROM pg_publication WHERE {} AND pubname = {}) AS insert_publication,
             slot_name, wal_status, confirmed_flush_lsn - '0/0' AS confirmed
      FROM pg_control_system(), pg_database d LEFT JOIN pg_replication_slots ON datoid = d.oid AND slot_name = {}
      WHERE datname = current_database())",
                                               quote_text(publication.name), publication.own,
                                               quote_text(publication.for_inserts), quote_text(name_))));
  ServerState server{.system = found.text("system_identifier"),
                     .database = found.number<uint32_t>("database"),
                     .timeline = found.number<uint32_t>("timeline"),
                     .flushed = found.number<LogPosition>("flushed"),
                     .started = found.number<int64_t>("started"),
                     .publication = found.text("publication"),
                     .insert_publication = found.number<uint32_t>("insert_publication"),
                     .slot_name = name_,
                     .confirmed = found.number<LogPosition>("confirmed")};
  if (!found.text("slot_name").empty())
    server.slot =
        found.text("wal_status") == "lost" ? ServerState::Slot::kInvalidated : ServerState::Slot::kIntact;
  if (known_timeline != 0 && server.timeline > known_timeline) {
    Session replication = STROM_TRY(session_.open_another(Session::Mode::kReplication));
    const Record file = STROM_TRY(replication.query_one(fmt::format("TIMELINE_HISTORY {}", server.timeline)));
    server.fork = timeline_end(file.text("content"), known_timeline);
  }
  return server;
}

Status Slot::create() {
  const auto created = session_.query(fmt::format(
      "SET LOCAL lock_timeout = '60s'; SELECT pg_create_logical_replication_slot({}, 'pgoutput'{})",
      quote_text(name_), session_.major_version() >= kFailoverSlotsVersion ? ", failover => true" : ""));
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
  return {};
}

Status Slot::check_database() {
  const std::vector<Record> found = STROM_TRY(session_.query(
      "SELECT database FROM pg_replication_slots WHERE database <> current_database() AND slot_name = " +
      quote_text(name_)));
  if (found.empty()) return {};
  return make_error(kHistoryLost, "its slot is in database {}", found.front().text("database"));
}

// Earlier releases created their slots without this property.
Status Slot::enable_failover(Session& replication) {
  if (session_.major_version() < kFailoverSlotsVersion) return {};
  const std::string sql =
      "SELECT FROM pg_replication_slots WHERE NOT failover AND slot_name = " + quote_text(name_);
  if (STROM_TRY(session_.query(sql)).empty()) return {};
  const auto altered =
      replication.query(fmt::format("ALTER_REPLICATION_SLOT {} (FAILOVER true)", quote_name(name_)));
  if (!altered.ok())
    log_warn("ingest", "failed to enable failover slot={} reason={}", name_, altered.error().message);
  return {};
}

Result<Session> Slot::start_stream(LogPosition from, bool with_inserts) {
  STROM_TRY(release());
  Session stream = STROM_TRY(session_.open_another(Session::Mode::kReplication));
  STROM_TRY(enable_failover(stream));
  const Publication names = Publication::of(options_);
  // Replication commands have no escape strings.
  std::string publication;
  for (const char c : quote_name(names.name)) publication.append(c == '\'' ? 2 : 1, c);
  if (with_inserts) publication += "," + quote_name(names.for_inserts);
  STROM_TRY(stream.query(
      fmt::format("START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', publication_names '{}')",
                  quote_name(name_), lsn_text(from), publication)));
  return stream;
}

}  // namespace strom::ingest::postgres
