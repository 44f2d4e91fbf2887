#include "ingest/postgres/source.h"

#include <set>

#include "base/display_text.h"
#include "ingest/postgres/slot.h"
#include "ingest/postgres/stream.h"

namespace strom::ingest::postgres {

namespace {

constexpr int kOldestVersion = 13;
constexpr std::chrono::seconds kPublishPause{3};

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
  Status unblock_writes() override { return slot_.unpublish_blocked(); }
  Result<std::vector<SourceTable>> describe() override;
  Result<std::vector<Doubt>> verify(const SourceTable& table, const std::string& earlier_marker) override {
    const std::string reason = STROM_TRY(catalog_.verify(table.id, earlier_marker));
    return reason.empty() ? std::vector<Doubt>() : std::vector<Doubt>{{.reason = reason}};
  }
  bool has_partition(const SourceTable& table, uint32_t partition) const override {
    const Result<const Relation*> relation = catalog_.find(table.id);
    return relation.ok() && (*relation)->footprint.links.contains(partition);
  }
  Status check_resumable(const std::string& state) override {
    STROM_TRY(slot_.check_database());
    return check_history(STROM_TRY(History::parse(state)));
  }
  Status create() override;
  Status resume(const std::string& state) override;
  std::string state() const override { return history_->to_text(); }
  // A server that starts from a disk snapshot looks like one that has crashed.
  bool may_have_lost_copied_rows() const override { return restarted_; }
  Result<std::optional<TableStart>> start_table(const SourceTable& table) override;
  Result<CopyPage> copy_page(const SourceTable& table, const std::vector<std::string>& after,
                             size_t max_bytes) override;
  Result<std::optional<KeyValues>> missing_keys(const SourceTable& table, const KeyValues& keys) override {
    const Relation* relation = STROM_TRY(catalog_.find(table.id));
    return reader_.missing_keys(*relation, table, keys);
  }
  Status start_stream(LogPosition from) override;
  Result<std::vector<SourceEvent>> next_events(Millis wait, size_t max_bytes) override {
    return stream_->next_events(wait, max_bytes);
  }
  Status await_visible() override { return stream_->await_visible(); }
  Result<LogPosition> current_position() override;
  Status confirm(LogPosition position) override;
  Result<LogRetention> retention() override;
  std::string position_text(LogPosition position) const override { return lsn_text(position); }
  Status release_log() override { return slot_.drop_if_abandoned(); }
  Status clean_up() override { return slot_.drop(); }

 private:
  // A start at which transactions were writing the table. They may have committed without being visible.
  struct PendingStart {
    TableStart start;
    std::set<std::string> writers;
  };

  Status check_history(const History& history);
  Result<int64_t> start_time();
  Result<const Relation*> read_for_start(const std::string& id);
  Result<std::set<std::string>> writers_of(const Relation& relation);

  const SourceOptions options_;
  Session session_;
  Catalog catalog_{session_, options_};
  Slot slot_{session_, options_};
  TableReader reader_{session_};
  std::optional<History> history_;
  bool restarted_ = false;
  std::optional<std::string> monetary_settings_;
  std::optional<Stream> stream_;
  std::map<std::string, PendingStart> pending_starts_;                         // by table ID
  std::map<std::string, std::chrono::steady_clock::time_point> next_publish_;  // likewise
};

Result<SourceFindings> PostgresSource::check() {
  SourceFindings findings;
  findings.problems = STROM_TRY(slot_.check());
  STROM_TRY(catalog_.read_all());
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
  if (history_) STROM_TRY(check_history(*history_));
  const std::string monetary = STROM_TRY(monetary_settings(session_));
  if (std::exchange(monetary_settings_, monetary).value_or(monetary) != monetary)
    return make_error(ErrorCode::kNetwork, "lc_monetary has changed in the source; reconnecting");
  std::vector<SourceTable> tables = STROM_TRY(catalog_.read_all());
  std::erase_if(pending_starts_, [&](const auto& entry) {
    const Result<const Relation*> now = catalog_.find(entry.first);
    return !now.ok() || !(*now)->table.problem.empty() ||
           (*now)->table.marker != entry.second.start.table.marker;
  });
  return tables;
}

Status PostgresSource::check_history(const History& history) {
  const History::Identity identity = STROM_TRY(slot_.identify());
  const Record end = STROM_TRY(session_.query_one("SELECT pg_current_wal_flush_lsn() - '0/0' AS lsn"));
  STROM_TRY(history.check_server(identity, end.number<LogPosition>("lsn")));
  STROM_TRY(slot_.confirmed());
  return {};
}

Result<int64_t> PostgresSource::start_time() {
  const Record server = STROM_TRY(
      session_.query_one("SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1e6)::bigint AS micros"));
  return server.number<int64_t>("micros");
}

Status PostgresSource::create() {
  STROM_TRY(slot_.create(catalog_));
  catalog_.keep_publication();
  history_.emplace(STROM_TRY(slot_.identify()));
  history_->note_started(STROM_TRY(start_time()));
  return {};
}

Status PostgresSource::resume(const std::string& state) {
  History stored = STROM_TRY(History::parse(state));
  STROM_TRY(check_history(stored));
  restarted_ = stored.note_started(STROM_TRY(start_time()));
  history_ = std::move(stored);
  catalog_.keep_publication();
  return slot_.unpublish_unselected();
}

Result<LogPosition> PostgresSource::current_position() {
  const LogPosition position = STROM_TRY(flush_wal(session_));
  history_->note_flushed(position);
  return position;
}

// Returns null if the table cannot start yet.
Result<const Relation*> PostgresSource::read_for_start(const std::string& id) {
  const auto retry = next_publish_.find(id);
  if (retry != next_publish_.end() && std::chrono::steady_clock::now() < retry->second) return nullptr;
  const Relation* relation = STROM_TRY(catalog_.read(id));
  if (relation->table.problem.empty() && !relation->table.published) {
    // Each attempt delays the table's writers.
    if (!STROM_TRY(slot_.publish(*relation)))
      next_publish_[id] = std::chrono::steady_clock::now() + kPublishPause;
    relation = STROM_TRY(catalog_.read(id));
  }
  return relation->table.published && relation->table.problem.empty() ? relation : nullptr;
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
  if (const auto pending = pending_starts_.find(table.id); pending != pending_starts_.end()) {
    const std::set<std::string> writers = STROM_TRY(writers_of(*STROM_TRY(catalog_.find(table.id))));
    std::erase_if(pending->second.writers, [&](const std::string& xid) { return !writers.contains(xid); });
  } else {
    const Relation* relation = STROM_TRY(read_for_start(table.id));
    if (relation == nullptr) return std::optional<TableStart>();
    const LogPosition position = STROM_TRY(current_position());
    std::set<std::string> writers = STROM_TRY(writers_of(*relation));
    pending_starts_[table.id] = {{relation->table, position}, std::move(writers)};
  }
  if (!pending_starts_.at(table.id).writers.empty()) return std::optional<TableStart>();
  return std::optional(std::move(pending_starts_.extract(table.id).mapped().start));
}

Result<CopyPage> PostgresSource::copy_page(const SourceTable& table, const std::vector<std::string>& after,
                                           size_t max_bytes) {
  const Relation* relation = STROM_TRY(catalog_.find(table.id));
  CopyPage page = STROM_TRY(reader_.read_page(*relation, table, after, max_bytes));
  STROM_TRY(current_position());
  return page;
}

Status PostgresSource::start_stream(LogPosition from) {
  stream_.reset();
  Session session = STROM_TRY(slot_.start_stream(std::min(from, history_->last_commit())));
  // PostgreSQL skips to the confirmed position without an error. Nothing else can move the slot now.
  const LogPosition confirmed = STROM_TRY(slot_.confirmed());
  if (confirmed > from) {
    return make_error(kHistoryLost, Cause::kOtherReader,
                      "slot {} was advanced to {}, but the pipeline needs the changes from {}",
                      options_.pipeline.slot_name(), lsn_text(confirmed), lsn_text(from));
  }
  stream_.emplace(std::move(session), confirmed, Stream::Context{session_, catalog_, *history_});
  return {};
}

Status PostgresSource::confirm(LogPosition position) {
  for (const auto& [id, pending] : pending_starts_) position = std::min(position, pending.start.position);
  return stream_->confirm(position);
}

}  // namespace

Result<std::unique_ptr<Source>> open_source(const SourceOptions& options) {
  Session session = STROM_TRY(Session::open(options, Session::Mode::kQueries));
  if (session.major_version() < kOldestVersion) {
    return make_error(ErrorCode::kInvalidConfig, "PostgreSQL {} is not supported; expected {} or later",
                      session.major_version(), kOldestVersion);
  }
  if (STROM_TRY(session.query_one("SELECT pg_is_in_recovery() AS standby")).flag("standby"))
    return make_error(ErrorCode::kInvalidConfig, "the source is a standby; --from must name the primary");
  return std::unique_ptr<Source>(std::make_unique<PostgresSource>(options, std::move(session)));
}

}  // namespace strom::ingest::postgres
