#include "ingest/database/driver.h"

#include "ingest/database/history.h"
#include "ingest/database/initial_copy.h"
#include "ingest/database/pass_schedule.h"
#include "ingest/syncs.h"

namespace strom::ingest::database {

namespace {

constexpr Millis kCatalogInterval{5000};
constexpr Millis kProbeInterval{5000};
constexpr Millis kReportInterval{100};
constexpr Millis kStartInterval{200};
constexpr Millis kIdleWait{100};
constexpr Millis kBoundaryPatience{1000};
// After a small batch the driver lets events accumulate, which saves system calls and thread switches.
constexpr size_t kSmallBatchEvents = 500;
constexpr Millis kAccumulationPause{10};

class Driver {
 public:
  Driver(Worker& worker, Source& source, ExcludedTables& excluded)
      : worker_(worker), tables_(worker, source, excluded) {}

  async::Task<Status> run();

 private:
  // The end of the source's log at some time. The stream has no lag once it has reached that.
  struct Probe {
    LogPosition position = 0;
    int64_t wall_ms = 0;
    int64_t sync = 0;
    std::vector<const Table*> tables = {};  // These wait for it because of `sync`.
  };
  // A table reaches a sync when the stream has passed that sync's probe, and the repairs that were due there
  // have ended.
  struct SyncGoal {
    int64_t sync = 0;          // the last sync whose probe the table has passed
    int64_t repairs = 0;       // Lifecycle::repairs_to_settle() at that probe
    int64_t reached = 0;       // the last sync that it has reached
    LogPosition position = 0;  // of that probe, or TableState::exact_at
  };

  bool due(async::Instant& next, async::Duration interval) const;
  bool has_reached_probe() const { return probe_ && tables_.reached >= probe_->position; }
  async::Task<Status> step();
  async::Task<Status> read_stream(Millis wait);
  async::Task<Status> stop_at_boundary();
  bool awaits_probe(const Table& table);
  async::Task<Status> send_probe();
  Status pass_probe();
  bool pass_goals();
  async::Task<Status> report();
  std::vector<model::IngestTableReport> collect();

  Worker& worker_;
  TableSet tables_;
  Checkpointer checkpointer_{tables_};
  ColumnFollower columns_{tables_, checkpointer_};
  Catalog catalog_{tables_, columns_};
  Cuts cuts_{tables_};
  Stream stream_{tables_, checkpointer_, columns_, catalog_, cuts_};
  InitialCopy copy_{tables_, checkpointer_, columns_, catalog_};
  PassSchedule passes_{{tables_, catalog_, stream_}, columns_, checkpointer_};
  bool has_read_catalog_ = false;
  std::optional<Probe> probe_;
  int64_t probed_ = 0;  // the last Worker::requested_probe() that has had one
  Syncs syncs_{worker_};
  std::unordered_map<const Table*, SyncGoal> goals_;
  size_t listed_tables_ = 0;                     // how many tables the catalog had for the last sync
  bool sync_waits_ = false;                      // An open sync waits for repairs.
  std::optional<async::Instant> replays_since_;  // until the stream has passed the probe of its start
  async::Instant next_hurried_start_;
  async::Instant next_probe_;
  async::Instant next_report_;
};

async::Task<Status> Driver::run() {
  Status status = co_await load_tables(tables_, checkpointer_);
  const bool loaded = status.ok();
  for (size_t i = 0; status.ok() && i < tables_.size(); ++i)
    status = co_await columns_.erase_excluded(tables_[i]);
  while (status.ok() && !worker_.stopping()) status = co_await step();
  if (status.ok() && stream_.started()) status = co_await stop_at_boundary();
  if (stream_.started() && !stream_.is_in_transaction() && status.code() != kHistoryLost) cuts_.seal_last();
  if (status.code() == kHistoryLost) lose_history(tables_, status.error());
  // A new pipeline's checkpoint claims tables that have no state yet, so only the catalog may replace it.
  if (loaded && (tables_.size() > 0 || has_read_catalog_)) {
    // After a failure of the source this records how far its history went, which exposes a rollback.
    const Status stored = co_await checkpointer_.store();
    if (status.ok() || status.code() == kHistoryLost) status = stored;
    syncs_.publish(collect());
    if (worker_.stopping() && worker_.has_unsent_cut()) (void)co_await worker_.check_current();
  }
  for (Table& table : tables_) co_await table.mirror.close();
  co_return status;
}

// Returns true, and moves `next`, once per interval.
bool Driver::due(async::Instant& next, async::Duration interval) const {
  const async::Instant now = worker_.loop().now();
  if (now < next) return false;
  next = now + interval;
  return true;
}

async::Task<Status> Driver::step() {
  Agenda& agenda = tables_.agenda;
  if (due(agenda.catalog, kCatalogInterval)) {
    STROM_CO_TRY(co_await catalog_.read());
    has_read_catalog_ = true;
    // A slow reading must leave time for other work, unless it has itself asked for the next one.
    if (agenda.catalog != async::Instant{}) agenda.catalog = worker_.loop().now() + kCatalogInterval;
  }
  if (due(agenda.starts, kStartInterval)) {
    if (!tables_.has_history) syncs_.publish(collect());
    STROM_CO_TRY(co_await copy_.start_tables());
  }
  STROM_CO_TRY(co_await copy_.copy_some());
  STROM_CO_TRY(co_await tables_.release_snapshot());
  const bool copying = copy_.next_table() != nullptr;
  const bool hurries =
      worker_.has_open_sync() && !replays_since_ && worker_.loop().now() >= next_hurried_start_;
  if (stream_.must_start(copying, hurries)) {
    const int64_t now_ms = worker_.wall_ms();
    replays_since_ = worker_.loop().now();
    probe_ = Probe{STROM_CO_TRY(co_await stream_.start()), now_ms};
  }
  STROM_CO_TRY(co_await passes_.compare_some(sync_waits_));
  STROM_CO_TRY(co_await send_probe());
  const Millis wait = copying ? Millis(0)
                              : std::min({kIdleWait, passes_.time_to_step(),
                                          stream_.is_in_transaction() ? kIdleWait : cuts_.time_to_cut()});
  if (stream_.started()) {
    STROM_CO_TRY(co_await read_stream(
        has_reached_probe() ? Millis(0)
                            : std::min(wait, worker_.has_open_sync() ? kAccumulationPause : wait)));
  } else if (wait > Millis(0)) {
    co_await worker_.pause(wait);
  }
  STROM_CO_TRY(co_await catalog_.end_drains());
  if (has_reached_probe()) STROM_CO_TRY(pass_probe());
  if (stream_.started() && !stream_.is_in_transaction()) cuts_.tend(false);
  sync_waits_ = pass_goals() && worker_.has_open_sync();
  STROM_CO_TRY(co_await checkpointer_.tend(stream_.started()));
  co_return due(next_report_, kReportInterval) ? co_await report() : Status();
}

async::Task<Status> Driver::read_stream(Millis wait) {
  const size_t events = STROM_CO_TRY(co_await stream_.read(wait));
  if (events == 0 && !probe_) worker_.arrived_up_to(worker_.wall_ms());
  if (wait > Millis(0) && !probe_ && passes_.time_to_step() >= kAccumulationPause && events > 0 &&
      events < kSmallBatchEvents)
    co_await worker_.pause(kAccumulationPause);
  co_return co_await columns_.settle();
}

// A pause then leaves no part of a transaction in the targets, unless that is very large.
async::Task<Status> Driver::stop_at_boundary() {
  const async::Instant end = worker_.loop().now() + kBoundaryPatience;
  while (stream_.is_in_transaction() && worker_.loop().now() < end)
    STROM_CO_TRY(co_await stream_.read(kIdleWait, true));
  co_return Status();
}

// Whether the table follows, and has yet to learn the end of the log for the last sync.
bool Driver::awaits_probe(const Table& table) {
  const SyncGoal& goal = goals_[&table];
  return table.following() && goal.reached == goal.sync && goal.sync < worker_.requested_sync();
}

async::Task<Status> Driver::send_probe() {
  if (probe_) co_return Status();
  Probe probe{.wall_ms = worker_.wall_ms(), .sync = worker_.requested_sync()};
  const bool syncs = probe.sync > syncs_.listed() ||
                     std::ranges::any_of(tables_, std::bind_front(&Driver::awaits_probe, this));
  const bool is_awaited = std::exchange(probed_, worker_.requested_probe()) != worker_.requested_probe();
  if (!syncs && !is_awaited && !due(next_probe_, kProbeInterval)) co_return Status();
  if (probe.sync > syncs_.listed()) {
    STROM_CO_TRY(co_await catalog_.read());
    listed_tables_ = tables_.size();
    syncs_.set_listed(probe.sync);
  }
  for (const Table& table : tables_) {
    if (syncs && awaits_probe(table)) probe.tables.push_back(&table);
  }
  if (stream_.started()) probe.position = STROM_CO_TRY(co_await tables_.ask(&Source::current_position));
  if (stream_.started() && (syncs || is_awaited)) cuts_.want(probe.position);
  probe_ = std::move(probe);
  co_return Status();
}

Status Driver::pass_probe() {
  const Probe probe = std::exchange(probe_, std::nullopt).value();
  if (stream_.started()) worker_.arrived_up_to(probe.wall_ms);
  // The replays that syncs cause during a copy take a tenth of the time, unless they are very long.
  if (const auto since = std::exchange(replays_since_, std::nullopt)) {
    const async::Instant now = worker_.loop().now();
    next_hurried_start_ = now + std::min<async::Duration>(9 * (now - *since), std::chrono::minutes(5));
  }
  for (const Table& table : tables_) {
    if (table.following() && table.state.count < table.mirror.initial_count())
      return make_error(kHistoryLost, "the source was rolled back: its log lacks changes that table {} has",
                        table.state.target);
  }
  for (const Table* table : probe.tables)
    goals_[table] = {probe.sync, table->repairs_to_settle(), goals_[table].reached,
                     std::max(probe.position, table->state.exact_at)};
  worker_.recovered();
  return {};
}

// Returns whether a table still waits for its repairs.
bool Driver::pass_goals() {
  bool waits = false;
  for (size_t i = 0; i < tables_.size(); ++i) {
    const Table& table = tables_[i];
    SyncGoal& goal = goals_[&table];
    const int64_t before = goal.reached;
    if (i >= listed_tables_ || table.stage == Stage::kGone) {
      // A sync needs nothing of a table that has appeared after it, or that has its last changes.
      goal.sync = goal.reached = syncs_.listed();
    } else if (!table.following()) {
      goal = {};
    } else if (goal.reached != goal.sync &&
               tables_.has_reached(table, std::max(table.state.consistent_at, goal.position)) &&
               table.has_settled(goal.repairs)) {
      if (cuts_.shows(table, goal.position)) goal.reached = goal.sync;
    }
    if (goal.reached != before) next_report_ = {};
    waits = waits || goal.reached < goal.sync;
  }
  return waits;
}

async::Task<Status> Driver::report() {
  for (Table& table : tables_) {
    if (table.mirror.is_open() && !table.stopped() && table.mirror.writer().failure())
      STROM_CO_TRY(tables_.absorb(table, *table.mirror.writer().failure()));
  }
  if (stream_.started()) catalog_.release_positions();
  std::vector<model::IngestTableReport> rows = collect();
  if (syncs_.needs_checkpoint(rows)) {
    STROM_CO_TRY(co_await checkpointer_.store());
    if (stream_.started()) STROM_CO_TRY(co_await checkpointer_.confirm());
    syncs_.confirm();
    rows = collect();
  }
  syncs_.publish(std::move(rows));
  co_return Status();
}

std::vector<model::IngestTableReport> Driver::collect() {
  using enum model::IngestTableState;
  if (stream_.started()) worker_.report().position = tables_.source.position_text(tables_.reached);
  std::vector<model::IngestTableReport> rows;
  const auto is_suspicion = [](const model::SourceWarning& warning) {
    return warning.code == "withheld_column" && warning.urgent;
  };
  const Table* copying = copy_.next_table();
  for (const Table& table : tables_) {
    if (table.stage == Stage::kForgotten) continue;
    const TableState& state = table.state;
    model::IngestTableReport row = stored_report(state);
    row.changes = table.changes;
    row.nulled_values = table.mirror.nulled_values();
    if (std::ranges::any_of(table.columns.warnings, is_suspicion))
      row.notes.emplace_back("withheld_column: columns that may be excluded ones are null or absent");
    row.pass = passes_.progress(table);
    if (state.phase == Phase::kCopied)
      row.state = tables_.has_reached(table, state.consistent_at) ? kStreaming : kCatchingUp;
    if (&table == copying) row.state = kCopying;
    if ((state.phase != Phase::kCopied || row.pass) && table.described.estimated_rows > 0)
      row.estimated_rows =
          std::max(table.described.estimated_rows, row.pass ? row.pass->rows : state.copied_rows);
    row.error = table.error;
    // A resync alone does not release a withheld table.
    if (table.stage == Stage::kBroken && table.described.withheld)
      row.error = fmt::format("{}. Also, {}", table.described.problem, table.error);
    if (table.stage == Stage::kDeferred) {
      const auto wait =
          std::chrono::ceil<std::chrono::hours>(Millis(state.lost_log_repair_ms - worker_.wall_ms()));
      row.error = fmt::format(
          "the source lost its log twice within a day, so the next repair waits {} h; let the source retain "
          "more log, and to repair now, run {}",
          wait.count(), resync_command(worker_.pipeline(), state.target));
    }
    if (!row.error.empty()) row.state = kStopped;
    row.sync.number = row.state == kStopped ? syncs_.listed() : goals_[&table].reached;
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace

async::Task<Status> run_tables(Worker& worker, Source& source, ExcludedTables& excluded) {
  Driver driver(worker, source, excluded);
  co_return co_await driver.run();
}

}  // namespace strom::ingest::database
