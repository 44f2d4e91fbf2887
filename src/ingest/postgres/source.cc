#include "ingest/postgres/source.h"

#include <algorithm>
#include <set>

#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/postgres/publications.h"
#include "ingest/postgres/snapshot.h"
#include "ingest/postgres/stream.h"
#include "ingest/work_tables.h"

namespace strom::ingest::postgres {

namespace {

constexpr int kOldestVersion = 13;
// Each attempt to lock a table delays its writers.
constexpr std::chrono::seconds kLockPause{3};

// Returns a text that changes with the lc_monetary of new sessions. It also pins that of this session, so
// that all values are printed in the format that the tables' markers record.
Result<std::string> monetary_settings(Session& session) {
  const Record found = STROM_TRY(session.query_one(R"(
      SELECT set_config(name, setting, false), concat(reset_val, ARRAY(
          SELECT (setdatabase, setrole, entry)::text FROM pg_db_role_setting, unnest(setconfig) entry
          WHERE entry LIKE 'lc_monetary=%' ORDER BY 1)) AS settings
      FROM pg_settings WHERE name = 'lc_monetary')"));
  return found.text("settings");
}

class PostgresSource final : public Source {
 public:
  PostgresSource(SourceOptions options, Session session)
      : options_(std::move(options)), session_(std::move(session)) {}

  Result<SourceFindings> check() override;
  Status unblock_writes() override { return publications_.unpublish_blocked(); }
  Result<std::vector<SourceTable>> describe() override;
  Result<std::optional<SourceTable>> peek(const SourceTable& table) override { return catalog_.peek(table); }
  Result<std::vector<Doubt>> verify(const SourceTable& table, const std::string& earlier_marker) override;
  bool has_partition(const SourceTable& table, uint32_t partition) const override {
    const Result<const Relation*> relation = catalog_.find(table.id);
    return relation.ok() && (*relation)->footprint.links.contains(partition);
  }
  Status check_resumable(const std::string& state) override {
    STROM_TRY(slot_.check_database());
    const History stored = STROM_TRY(History::parse(state));
    return stored.check_server(STROM_TRY(slot_.inspect(stored.timeline())));
  }
  Status create() override;
  Status resume(const std::string& state) override;
  Status renew(const std::string& state) override;
  bool has_new_positions() const override { return move_.rewound_to.has_value(); }
  Result<std::optional<LogPosition>> translate(LogPosition stored) override {
    return std::optional(std::min(stored, move_.rewound_to.value_or(stored)));
  }
  std::string state() const override { return history_->to_text(); }
  // A server that starts from a disk snapshot looks like one that has crashed.
  bool may_have_lost_copied_rows() const override { return move_.restarted; }
  Result<std::optional<TableStart>> start_table(const SourceTable& table) override;
  Result<CopyPage> copy_page(const SourceTable& table, const std::vector<std::string>& after,
                             size_t max_bytes) override;
  Result<std::optional<KeyValues>> missing_keys(const SourceTable& table, const KeyValues& keys) override;
  Status end_snapshot() override {
    snapshot_.reset();
    return {};
  }
  Status start_stream(LogPosition from) override { return stream_->start(from); }
  Result<std::vector<SourceEvent>> next_events(Millis wait, size_t max_bytes) override {
    return stream_->next_events(wait, max_bytes);
  }
  Status await_visible() override { return stream_->await_visible(); }
  Result<LogPosition> current_position() override;
  Status confirm(LogPosition position) override;
  Result<LogRetention> retention() override;
  std::string position_text(LogPosition position) const override { return lsn_text(position); }
  Status clean_up() override {
    STROM_TRY(slot_.drop());
    return publications_.drop();
  }

 private:
  // A start at which transactions were writing the table. They may have committed without being visible.
  struct PendingStart {
    TableStart start;
    std::set<std::string> writers;
  };

  void adopt(History history);
  Result<std::vector<std::string>> problems();
  Result<uint64_t> next_transaction();
  Result<bool> have_ended_before(uint64_t transaction);
  Result<bool> streams_inserts();
  Result<const Relation*> read_for_start(const SourceTable& table);
  Result<std::optional<TableStart>> start_snapshot(const SourceTable& table);
  Result<CopyPage> snapshot_page(const SourceTable& table, size_t max_bytes);
  Result<bool> awaits_writers(const Relation& relation);
  Result<std::set<std::string>> writers_of(const Relation& relation);

  const SourceOptions options_;
  Session session_;
  Catalog catalog_{session_, options_};
  Slot slot_{session_, options_};
  Publications publications_{session_, options_, catalog_};
  TableReader reader_{session_};
  std::optional<History> history_;
  std::string awaited_writer_;  // the last one that was logged
  History::Move move_;
  uint64_t inserts_created_before_ = 0;  // a transaction ID
  std::optional<Snapshot> snapshot_;
  std::optional<std::string> monetary_settings_;
  std::optional<Stream> stream_;
  std::map<std::string, PendingStart> pending_starts_;                      // by table ID
  std::map<std::string, std::chrono::steady_clock::time_point> next_lock_;  // likewise
};

Result<std::vector<std::string>> PostgresSource::problems() {
  std::vector<std::string> problems = STROM_TRY(slot_.check());
  std::string publication = STROM_TRY(publications_.problem());
  if (!publication.empty()) problems.push_back(std::move(publication));
  return problems;
}

Result<SourceFindings> PostgresSource::check() {
  SourceFindings findings;
  STROM_TRY(catalog_.read_all());
  findings.problems = STROM_TRY(problems());
  findings.warnings = STROM_TRY(retention()).warnings;
  return findings;
}

Result<LogRetention> PostgresSource::retention() {
  LogRetention retention = STROM_TRY(slot_.retention());
  std::vector<std::string> generated;
  for (const auto& [id, relation] : catalog_.relations()) {
    for (const std::string& column : relation.generated_columns)
      generated.push_back(relation.sql_name + "." + column);
  }
  if (!generated.empty()) {
    retention.warnings.push_back(
        {.code = "generated_columns",
         .message = "PostgreSQL does not stream these generated columns, so they are left out: " +
                    excerpt(fmt::to_string(fmt::join(generated, ", ")), 500),
         .remedy = "compute them in queries"});
  }
  return retention;
}

Result<std::vector<SourceTable>> PostgresSource::describe() {
  if (history_) {
    STROM_TRY(history_->check_server(STROM_TRY(slot_.inspect())));
    STROM_TRY(publications_.restore_settings());
  }
  if (snapshot_ && STROM_TRY(snapshot_->is_in_the_way(session_))) snapshot_.reset();
  const std::string monetary = STROM_TRY(monetary_settings(session_));
  if (std::exchange(monetary_settings_, monetary).value_or(monetary) != monetary)
    return make_error(ErrorCode::kNetwork, "lc_monetary has changed in the source; reconnecting");
  std::vector<SourceTable> tables = STROM_TRY(catalog_.read_all());
  std::erase_if(pending_starts_, [&](const auto& entry) {
    const Result<const Relation*> now = catalog_.find(entry.first);
    return !now.ok() || !(*now)->can_start() || (*now)->table.marker != entry.second.start.table.marker;
  });
  if (!history_) return tables;
  CatalogNotes& notes = history_->notes();
  notes.keys = catalog_.chosen_keys();
  if (notes.altered_before != 0 && STROM_TRY(have_ended_before(notes.altered_before)))
    notes.altered_before = 0;
  std::string problem = STROM_TRY(publications_.problem());
  if (!problem.empty()) return Error{ErrorCode::kInvalidConfig, std::move(problem)};
  return tables;
}

Result<std::vector<Doubt>> PostgresSource::verify(const SourceTable& table,
                                                  const std::string& earlier_marker) {
  const Footprint& now = STROM_TRY(catalog_.find(table.id))->footprint;
  Footprint earlier = STROM_TRY(Footprint::parse(earlier_marker));
  if (!history_) return now.doubts_since(earlier);
  if (!earlier.versions) {
    earlier.versions = now.versions;
    earlier.versions->publication = history_->first_publication_version();
  }
  std::vector<Doubt> doubts = now.doubts_since(earlier);
  if (doubts.empty()) return doubts;
  const LogPosition position = STROM_TRY(flush_wal(session_));
  history_->note_needed(position);
  CatalogNotes& notes = history_->notes();
  for (const Doubt& doubt : doubts) {
    if (doubt.kind == Doubt::Kind::kUnlogged) notes.altered_before = STROM_TRY(next_transaction());
    if (doubt.kind != Doubt::Kind::kNewPartition) continue;
    if (std::exchange(notes.partitions_found_at, position) == 0 ||
        doubt.partition < notes.first_new_partition)
      notes.first_new_partition = doubt.partition;
  }
  return doubts;
}

// Returns an ID that is higher than those of all transactions that have written anything.
Result<uint64_t> PostgresSource::next_transaction() {
  return STROM_TRY(session_.query_one("SELECT pg_current_xact_id() AS id")).number<uint64_t>("id");
}

Result<bool> PostgresSource::have_ended_before(uint64_t transaction) {
  const Record oldest = STROM_TRY(session_.query_one("SELECT pg_snapshot_xmin(pg_current_snapshot()) AS id"));
  return oldest.number<uint64_t>("id") >= transaction;
}

void PostgresSource::adopt(History history) {
  history_ = std::move(history);
  history_->notes().keys = catalog_.chosen_keys();
  stream_.emplace(Stream::Context{session_, catalog_, *history_, slot_});
  catalog_.keep_publication();
}

Status PostgresSource::create() {
  std::vector<SourceTable> tables = STROM_TRY(catalog_.read_all());
  mark_work_tables(tables, options_.pipeline, {});
  const std::vector<std::string> found = STROM_TRY(problems());
  if (!found.empty()) return make_error(ErrorCode::kInvalidConfig, "{}", fmt::join(found, "; "));
  STROM_TRY(clean_up());
  STROM_TRY(publications_.create(tables));
  STROM_TRY(slot_.create());
  adopt(History(STROM_TRY(slot_.inspect())));
  return {};
}

Status PostgresSource::resume(const std::string& state) {
  History stored = STROM_TRY(History::parse(state));
  catalog_.chosen_keys() = stored.notes().keys;
  const ServerState server = STROM_TRY(slot_.inspect(stored.timeline()));
  STROM_TRY(stored.check_server(server));
  if (server.fork) {
    log_info("ingest", "continuing after a failover pipeline={} timeline={} fork={}", options_.pipeline.name,
             server.timeline, lsn_text(*server.fork));
  }
  move_ = stored.move_to(server);
  adopt(std::move(stored));
  // An earlier worker may have streamed a commit that still waits for its standby, and that no query sees.
  if (!STROM_TRY(session_.query_one("SELECT current_setting('synchronous_standby_names') AS names"))
           .text("names")
           .empty())
    history_->notes().altered_before = STROM_TRY(next_transaction());
  return publications_.unpublish_unselected();
}

Status PostgresSource::renew(const std::string& state) {
  History stored = STROM_TRY(History::parse(state));
  catalog_.chosen_keys() = stored.notes().keys;
  STROM_TRY(stored.check_identity(STROM_TRY(slot_.inspect(stored.timeline()))));
  return create();
}

Result<LogPosition> PostgresSource::current_position() {
  const LogPosition position = STROM_TRY(flush_wal(session_));
  history_->note_flushed(position);
  return position;
}

// Creates the publication of append-only tables, and returns whether the stream can name it from now on.
Result<bool> PostgresSource::streams_inserts() {
  CatalogNotes& notes = history_->notes();
  if (notes.insert_publication != 0 || !Publication::of(options_).own) return true;
  if (inserts_created_before_ == 0) {
    STROM_TRY(publications_.create_for_inserts());
    inserts_created_before_ = STROM_TRY(next_transaction());
  }
  if (!STROM_TRY(have_ended_before(inserts_created_before_))) return false;
  notes.inserts_from = STROM_TRY(flush_wal(session_));
  history_->note_needed(notes.inserts_from);
  notes.insert_publication = STROM_TRY(slot_.inspect()).insert_publication;
  return true;
}

// Returns null if the table cannot start yet.
Result<const Relation*> PostgresSource::read_for_start(const SourceTable& table) {
  const auto retry = next_lock_.find(table.id);
  if (retry != next_lock_.end() && std::chrono::steady_clock::now() < retry->second) return nullptr;
  const Relation* relation = STROM_TRY(catalog_.read(table));
  if (relation != nullptr && relation->can_start() && !relation->table.published) {
    if (!STROM_TRY(publications_.publish(*relation)))
      next_lock_[table.id] = std::chrono::steady_clock::now() + kLockPause;
    relation = STROM_TRY(catalog_.read(table));
  }
  return relation != nullptr && relation->table.published && relation->can_start() ? relation : nullptr;
}

Result<std::optional<TableStart>> PostgresSource::start_snapshot(const SourceTable& table) {
  snapshot_.reset();
  if (!STROM_TRY(streams_inserts())) return std::optional<TableStart>();
  const Relation* relation = STROM_TRY(read_for_start(table));
  if (relation == nullptr) return std::optional<TableStart>();
  const SourceTable described = relation->table;
  snapshot_ = STROM_TRY(Snapshot::open(session_, *relation));
  // The table may have changed before the snapshot locked it.
  relation = STROM_TRY(catalog_.read(table));
  if (!snapshot_ || relation == nullptr || relation->table.marker != described.marker) {
    snapshot_.reset();
    next_lock_[table.id] = std::chrono::steady_clock::now() + kLockPause;
    return std::optional<TableStart>();
  }
  history_->note_needed(STROM_TRY(flush_wal(session_)));
  return std::optional(TableStart{described, snapshot_->position()});
}

Result<CopyPage> PostgresSource::snapshot_page(const SourceTable& table, size_t max_bytes) {
  if (!snapshot_ || snapshot_->table_id() != table.id || STROM_TRY(snapshot_->is_in_the_way(session_))) {
    snapshot_.reset();
    return make_error(ErrorCode::kRequestTimeOut,
                      "the snapshot of table {} was closed, because it was idle or DDL waited for it",
                      table.name.to_string());
  }
  Result<CopyPage> page = snapshot_->read_page(table, max_bytes);
  if (!page.ok() || page->last) snapshot_.reset();
  return page;
}

// Returns transaction IDs. A transaction keeps its locks until it is visible.
Result<std::set<std::string>> PostgresSource::writers_of(const Relation& relation) {
  const std::string tables = relation.member_ids();
  const std::vector<Record> locks = STROM_TRY(session_.query(fmt::format(R"(
      WITH held AS MATERIALIZED (SELECT * FROM pg_locks WHERE granted)
      SELECT x.transactionid FROM held t JOIN held x USING (virtualtransaction)
      WHERE t.relation IN ({}) AND t.mode <> 'AccessShareLock' AND x.locktype = 'transactionid')",
                                                                         tables)));
  std::set<std::string> writers;
  for (const Record& lock : locks) writers.insert(lock.text("transactionid"));
  return writers;
}

Result<std::optional<TableStart>> PostgresSource::start_table(const SourceTable& table) {
  if (table.append_only) return start_snapshot(table);
  if (const auto pending = pending_starts_.find(table.id); pending != pending_starts_.end()) {
    const std::set<std::string> writers = STROM_TRY(writers_of(*STROM_TRY(catalog_.find(table.id))));
    std::erase_if(pending->second.writers, [&](const std::string& xid) { return !writers.contains(xid); });
  } else {
    const Relation* relation = STROM_TRY(read_for_start(table));
    if (relation == nullptr) return std::optional<TableStart>();
    const LogPosition position = STROM_TRY(flush_wal(session_));
    history_->note_needed(position);
    std::set<std::string> writers = STROM_TRY(writers_of(*relation));
    pending_starts_[table.id] = {{relation->table, position}, std::move(writers)};
  }
  if (!pending_starts_.at(table.id).writers.empty()) return std::optional<TableStart>();
  return std::optional(std::move(pending_starts_.extract(table.id).mapped().start));
}

// The stream may lack a part of a transaction that was open while the publication was altered, so a
// comparison must see that transaction. It must also see those that were open when this worker began.
Result<bool> PostgresSource::awaits_writers(const Relation& relation) {
  const uint64_t altered = history_->notes().altered_before;
  if (altered == 0) return false;
  const std::set<std::string> writers = STROM_TRY(writers_of(relation));
  const auto old = std::ranges::find_if(writers, [&](const std::string& xid) {
    return static_cast<int32_t>(number_of<uint32_t>(xid) - static_cast<uint32_t>(altered)) < 0;
  });
  if (old == writers.end()) return false;
  if (std::exchange(awaited_writer_, *old) != *old)
    log_info("ingest", "waiting for a transaction in the source pipeline={} xid={}", options_.pipeline.name,
             *old);
  STROM_TRY(session_.query("SELECT pg_sleep(0.05)"));
  return true;
}

Result<CopyPage> PostgresSource::copy_page(const SourceTable& table, const std::vector<std::string>& after,
                                           size_t max_bytes) {
  if (table.append_only) return snapshot_page(table, max_bytes);
  const Relation* relation = STROM_TRY(catalog_.find(table.id));
  if (STROM_TRY(awaits_writers(*relation))) return CopyPage{};
  CopyPage page = STROM_TRY(reader_.read_page(*relation, table, after, max_bytes));
  history_->note_read(STROM_TRY(flush_wal(session_)));
  return page;
}

Result<std::optional<KeyValues>> PostgresSource::missing_keys(const SourceTable& table,
                                                              const KeyValues& keys) {
  const Relation* relation = STROM_TRY(catalog_.find(table.id));
  if (STROM_TRY(awaits_writers(*relation))) return std::optional<KeyValues>();
  std::optional<KeyValues> missing = STROM_TRY(reader_.missing_keys(*relation, table, keys));
  if (missing && !missing->empty()) history_->note_read(STROM_TRY(flush_wal(session_)));
  return missing;
}

Status PostgresSource::confirm(LogPosition position) {
  for (const auto& [id, pending] : pending_starts_) position = std::min(position, pending.start.position);
  if (position >= history_->notes().partitions_found_at) history_->notes().partitions_found_at = 0;
  return stream_->confirm(position);
}

}  // namespace

Result<std::unique_ptr<Source>> open_source(const SourceOptions& options) {
  Session session = STROM_TRY(Session::open(options));
  if (session.major_version() < kOldestVersion) {
    return make_error(ErrorCode::kInvalidConfig, "PostgreSQL {} is not supported; expected {} or later",
                      session.major_version(), kOldestVersion);
  }
  return std::unique_ptr<Source>(std::make_unique<PostgresSource>(options, std::move(session)));
}

}  // namespace strom::ingest::postgres
