#include "ingest/database/driver.h"

#include "base/logging.h"
#include "ingest/names.h"

namespace strom::ingest::database {

namespace {

constexpr Millis kCatalogInterval{5000};
constexpr Millis kProbeInterval{5000};
constexpr Millis kReportInterval{100};
constexpr Millis kStartInterval{200};
constexpr Millis kIdleWait{100};

}  // namespace

async::Task<Status> Driver::run() {
  Status status = co_await load();
  const bool loaded = status.ok();
  while (status.ok() && !worker_.stopping()) status = co_await step();
  if (status.code() == kHistoryLost) lose_history(status.error());
  if (loaded) {
    // After a failure of the source this records how far its history went, which exposes a rollback.
    const Status stored = co_await checkpoint();
    if (status.ok() || status.code() == kHistoryLost) status = stored;
    publish();
  }
  for (Table& table : tables_) co_await table.mirror.close();
  co_return status;
}

async::Task<Status> Driver::load() {
  // The source must not wait for targets that fail to open.
  STROM_CO_TRY(co_await ask(&Source::unblock_writes));
  const State stored = STROM_CO_TRY(State::parse_json(worker_.checkpoint().state));
  bool resyncs = false;
  bool needs_log = false;
  for (const TableState& state : stored.tables) {
    if (!selects_table(worker_.pipeline(), state.name)) continue;
    Table& table = tables_.emplace_back(worker_, state);
    if (const int64_t revision = worker_.pipeline().resync_revision(state.target); revision > state.resync) {
      table.state = state.restarted();
      table.state.resync = revision;
      resyncs = true;
    }
    needs_log = needs_log || table.state.needs_log();
  }
  // A resync of everything does not depend on the old history, which may be lost without that being known.
  has_history_ = !stored.source.empty() && (needs_log || !resyncs);
  if (has_history_) {
    Status resumed = co_await ask(&Source::resume, stored.source);
    if (resumed.code() == kHistoryLost) {
      lose_history(resumed.error());
    } else if (!resumed.ok()) {
      co_return resumed;
    }
  }
  for (Table& table : tables_) {
    if (table.state.needs_log() && !table.state.is_consistent() && source_.may_have_lost_copied_rows()) {
      log_warn("ingest", "source restarted during a copy, copying again pipeline={} table={}",
               worker_.pipeline().name, table.state.target);
      table.state = table.state.restarted();
    }
    if (table.state.needs_log()) STROM_CO_TRY(absorb(table, co_await table.mirror.open(table.state)));
  }
  co_return Status();
}

bool Driver::due(async::Instant& next, async::Duration interval) const {
  const async::Instant now = worker_.loop().now();
  if (now < next) return false;
  next = now + interval;
  return true;
}

async::Task<Status> Driver::step() {
  if (due(next_catalog_, kCatalogInterval)) STROM_CO_TRY(co_await read_catalog());
  if (due(next_start_, kStartInterval)) STROM_CO_TRY(co_await start_tables());
  if (Table* table = next_to_copy()) STROM_CO_TRY(co_await copy_some(*table));
  // Tables that are copied together join together, so that the log is replayed once.
  const bool copying = next_to_copy() != nullptr;
  const bool interrupted = std::ranges::any_of(
      tables_, [](const Table& table) { return table.active() && table.state.is_consistent(); });
  if (has_history_ && (streaming_ ? !copying && has_joining_table() : !copying || interrupted))
    STROM_CO_TRY(co_await start_stream());
  if (Table* table = next_to_compare()) STROM_CO_TRY(co_await compare_some(*table));
  STROM_CO_TRY(co_await send_probe());
  if (streaming_) {
    const bool arrived = probe_ && reached_ >= probe_->position;
    const bool busy = copying || arrived || next_to_compare() != nullptr;
    STROM_CO_TRY(co_await stream_some(busy ? Millis(0) : kIdleWait));
  } else if (!copying) {
    co_await worker_.pause(kIdleWait);
  }
  if (probe_ && reached_ >= probe_->position) STROM_CO_TRY(co_await pass_probe());
  STROM_CO_TRY(co_await checkpoint_in_background());
  if (due(next_report_, kReportInterval)) {
    for (Table& table : tables_) {
      if (table.mirror.is_open() && !table.stopped() && table.mirror.writer().failure())
        STROM_CO_TRY(absorb(table, *table.mirror.writer().failure()));
    }
    publish();
  }
  co_return Status();
}

async::Task<Status> Driver::send_probe() {
  if (probe_) co_return Status();
  const auto all_follow = [this] {
    return std::ranges::all_of(tables_, [](const Table& table) {
      return (table.following && table.state.unverified.empty()) || !table.active();
    });
  };
  Probe probe{.wall_ms = worker_.wall_ms(), .sync = worker_.pending_sync()};
  if (probe.sync && all_follow()) STROM_CO_TRY(co_await read_catalog());
  if (probe.sync && !all_follow()) probe.sync.reset();
  if (!probe.sync && !due(next_probe_, kProbeInterval)) co_return Status();
  if (streaming_) probe.position = STROM_CO_TRY(co_await ask(&Source::current_position));
  probe_ = probe;
  co_return Status();
}

async::Task<Status> Driver::pass_probe() {
  const Probe probe = *std::exchange(probe_, std::nullopt);
  if (streaming_) worker_.arrived_up_to(probe.wall_ms);
  for (const Table& table : tables_) {
    if (table.following && table.state.count < table.mirror.initial_count()) {
      co_return make_error(kHistoryLost,
                           "the source was rolled back: its log lacks changes that table {} has",
                           table.state.target);
    }
  }
  if (probe.sync) {
    STROM_CO_TRY(co_await checkpoint());
    STROM_CO_TRY(co_await confirm());
    publish();
    worker_.reach_sync(*probe.sync);
  }
  worker_.recovered();
  co_return Status();
}

void Driver::publish() {
  using enum model::IngestTableState;
  model::PipelineReport& report = worker_.report();
  if (streaming_) report.position = source_.position_text(reached_);
  report.tables.clear();
  const Table* copying = next_to_copy();
  for (const Table& table : tables_) {
    if (!table.listed && !table.stopped()) continue;
    const TableState& state = table.state;
    model::IngestTableReport row{.source = state.name.to_string(),
                                 .table = state.target,
                                 .copied_rows = state.copied_rows,
                                 .changes = table.changes,
                                 .nulled_values = table.mirror.nulled_values()};
    if (state.phase == Phase::kCopied) {
      row.estimated_rows = state.copied_rows;
      const bool caught_up = table.following && std::max(reached_, state.position) >= state.consistent_at;
      row.state = caught_up && state.unverified.empty() ? kStreaming : kCatchingUp;
    } else {
      if (table.described.estimated_rows > 0)
        row.estimated_rows = std::max(table.described.estimated_rows, state.copied_rows);
      row.state = &table == copying ? kCopying : kWaiting;
    }
    row.error = !state.broken.empty()  ? state.broken
                : !table.error.empty() ? table.error
                                       : table.described.problem;
    if (!row.error.empty()) row.state = kStopped;
    report.tables.push_back(std::move(row));
  }
}

void Driver::leave_stream(Table& table) const {
  if (std::exchange(table.following, false)) table.state.position = std::max(table.state.position, reached_);
  table.open_changes = 0;
}

void Driver::stop_until_resume(Table& table, std::string error) {
  if (table.stopped()) return;
  leave_stream(table);
  table.error = std::move(error);
  if (!table.error.contains("`strom ingest "))
    table.error += fmt::format(" (to retry, run `strom ingest resume {}`)", worker_.pipeline().name);
  // The error may quote a row, which only the readers of the table may see.
  log_warn("ingest", "table stopped, see `strom ingest status` pipeline={} table={}", worker_.pipeline().name,
           table.state.target);
}

void Driver::stop_until_resync(Table& table, const std::string& reason, Cause cause) {
  if (!table.state.broken.empty()) return;
  const model::Pipeline& pipeline = worker_.pipeline();
  const std::string command = has_history_ ? resync_command(pipeline, table.state.target)
                                           : fmt::format("`strom ingest resync {}`", pipeline.name);
  std::string error = fmt::format("{}; run {}", reason, command);
  stop_until_resume(table, error);
  table.state.broken = std::move(error);
  table.state.other_reader = cause == Cause::kOtherReader;
  next_checkpoint_ = {};
}

Status Driver::absorb(Table& table, Status status) {
  const ErrorCode code = status.code();
  if (status.ok() || !stops_table(code)) return status;
  if (code == ErrorCode::kTableNotExist || code == ErrorCode::kDatabaseNotExist) {
    stop_until_resync(table, "the target table was dropped");
  } else if (code == client::kSourceTargetLost || code == client::kSourceFenced) {
    stop_until_resync(table, status.error().message);
  } else {
    stop_until_resume(table, status.error().message);
  }
  return {};
}

void Driver::lose_history(const Error& error) {
  has_history_ = false;
  for (Table& table : tables_) {
    if (table.state.needs_log()) stop_until_resync(table, error.message, error.cause);
  }
}

}  // namespace strom::ingest::database
