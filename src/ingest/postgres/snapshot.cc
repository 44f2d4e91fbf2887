#include "ingest/postgres/snapshot.h"

namespace strom::ingest::postgres {

namespace {

constexpr std::chrono::minutes kSnapshotIdleLimit{30};

}  // namespace

Result<std::optional<Snapshot>> Snapshot::open(Session& queries, const Relation& relation) {
  const Record table = STROM_TRY(queries.query_one(fmt::format(
      "SELECT has_table_privilege({}, 'UPDATE, DELETE, TRUNCATE') AS may_lock", relation.table.id)));
  const bool locks = table.flag("may_lock");
  Snapshot snapshot(
      STROM_TRY(queries.open_another(locks ? Session::Mode::kQueries : Session::Mode::kReplication)),
      relation);
  Session& session = snapshot.session_;
  if (const Status taken = locks ? snapshot.take_under_lock() : snapshot.take_from_slot(); !taken.ok()) {
    if (session.lock_timed_out() || session.table_not_found()) return std::optional<Snapshot>();
    return taken.error();
  }
  const Record locked = STROM_TRY(session.query_one(fmt::format(
      "SET statement_timeout = 0; SELECT {}::regclass::oid AS id", quote_text(relation.sql_name))));
  if (locked.text("id") != relation.table.id) return std::optional<Snapshot>();
  return std::optional(std::move(snapshot));
}

// The first SELECT takes the snapshot, while the table has no writer. The server releases the writers again
// without waiting for this process.
Status Snapshot::take_under_lock() {
  const Record end =
      STROM_TRY(session_.query_one(fmt::format(R"(
      BEGIN ISOLATION LEVEL REPEATABLE READ;
      SET LOCAL lock_timeout = '100ms'; LOCK TABLE {} IN ACCESS SHARE MODE;
      SAVEPOINT writable; {}; SELECT pg_current_wal_insert_lsn() - '0/0' AS lsn; ROLLBACK TO writable)",
                                               relation_.scope(), relation_.exclude_writers_sql())));
  position_ = end.number<LogPosition>("lsn");
  return {};
}

// This needs no privilege on the table, but a free slot, and it waits for the writers of all tables.
Status Snapshot::take_from_slot() {
  const Record backend =
      STROM_TRY(session_.query_one("SET lock_timeout = '1500ms'; SELECT pg_backend_pid() AS pid"));
  const std::string name = fmt::format("strom_snapshot_{}", backend.number<uint32_t>("pid"));
  STROM_TRY(session_.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
  const Record slot = STROM_TRY(session_.query_one(
      fmt::format("CREATE_REPLICATION_SLOT {} TEMPORARY LOGICAL pgoutput USE_SNAPSHOT", name)));
  STROM_TRY(session_.query("DROP_REPLICATION_SLOT " + name));
  const Record start = STROM_TRY(
      session_.query_one(fmt::format("SELECT FROM {} LIMIT 0; SELECT {}::pg_lsn - '0/0' AS lsn",
                                     relation_.scope(), quote_text(slot.text("consistent_point")))));
  position_ = start.number<LogPosition>("lsn");
  return {};
}

Result<CopyPage> Snapshot::read_page(const SourceTable& table, size_t max_bytes) {
  used_ = std::chrono::steady_clock::now();
  const std::string query = relation_.select_sql(table, "true");
  if (query_.empty()) {
    STROM_TRY(session_.start_copy(query));
    query_ = query;
  }
  CopyPage page;
  std::vector<Cell> cells;
  for (size_t bytes = 0; bytes < max_bytes;) {
    const std::span<char> line = STROM_TRY(session_.next_line());
    page.last = line.empty();
    if (page.last) break;
    split_copy_line(line, cells);
    if (query != query_ || cells.size() != table.columns.size())
      return make_error(ErrorCode::kNetwork, "the columns of table {} changed during its copy",
                        relation_.sql_name);
    page.rows.push_back(decode_row(cells, table));
    bytes += decoded_bytes(page.rows.back(), line.size());
  }
  return page;
}

Result<bool> Snapshot::is_in_the_way(Session& queries) const {
  if (std::chrono::steady_clock::now() - used_ > kSnapshotIdleLimit) return true;
  const std::vector<Record> waiting = STROM_TRY(queries.query(fmt::format(R"(
      SELECT FROM pg_locks l JOIN pg_database d ON d.oid = l.database AND d.datname = current_database()
      WHERE NOT granted AND mode = 'AccessExclusiveLock' AND relation IN ({}))",
                                                                          relation_.member_ids())));
  return !waiting.empty();
}

}  // namespace strom::ingest::postgres
