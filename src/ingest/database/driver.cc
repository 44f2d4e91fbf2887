#include "ingest/database/driver.h"

#include "base/logging.h"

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
  for (size_t i = 0; status.ok() && i < tables_.size(); ++i) status = co_await erase_excluded(tables_[i]);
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

bool Driver::due(async::Instant& next, async::Duration interval) const {
  const async::Instant now = worker_.loop().now();
  if (now < next) return false;
  next = now + interval;
  return true;
}

async::Task<Status> Driver::step() {
  if (due(next_catalog_, kCatalogInterval)) {
    STROM_CO_TRY(co_await read_catalog());
    // A slow reading must leave time for other work, unless it has itself asked for the next one.
    if (next_catalog_ != async::Instant{}) next_catalog_ = worker_.loop().now() + kCatalogInterval;
  }
  if (due(next_start_, kStartInterval)) STROM_CO_TRY(co_await start_tables());
  if (Table* table = next_to_copy()) STROM_CO_TRY(co_await copy_some(*table));
  STROM_CO_TRY(co_await release_snapshot());
  const bool copying = next_to_copy() != nullptr;
  if (must_start_stream(copying)) STROM_CO_TRY(co_await start_stream());
  STROM_CO_TRY(co_await compare_some());
  STROM_CO_TRY(co_await send_probe());
  const Millis wait = copying ? Millis(0) : std::min(kIdleWait, time_to_pass_step());
  if (streaming_) {
    STROM_CO_TRY(co_await stream_some(probe_ && reached_ >= probe_->position ? Millis(0) : wait));
  } else if (wait > Millis(0)) {
    co_await worker_.pause(wait);
  }
  STROM_CO_TRY(co_await end_drains());
  if (probe_ && reached_ >= probe_->position) STROM_CO_TRY(co_await pass_probe());
  if (sync_) STROM_CO_TRY(co_await finish_sync());
  STROM_CO_TRY(co_await checkpoint_in_background());
  if (due(next_report_, kReportInterval)) {
    for (Table& table : tables_) {
      if (table.mirror.is_open() && !table.stopped() && table.mirror.writer().failure())
        STROM_CO_TRY(absorb(table, *table.mirror.writer().failure()));
    }
    release_positions();
    publish();
  }
  co_return Status();
}

async::Task<Status> Driver::send_probe() {
  if (probe_) co_return Status();
  const auto all_follow = [this] {
    return std::ranges::all_of(tables_,
                               [](const Table& table) { return table.following || !table.active(); });
  };
  Probe probe{.wall_ms = worker_.wall_ms(), .sync = sync_ ? std::nullopt : worker_.pending_sync()};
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
    sync_ = probe.sync;
    for (Table& table : tables_) table.sync_passes = table.passes_to_settle();
  }
  worker_.recovered();
  co_return Status();
}

async::Task<Status> Driver::finish_sync() {
  const auto waits = [this](const Table& table) {
    return table.active() && table.sync_passes &&
           !(has_reached(table, table.state.consistent_at) && table.has_settled(*table.sync_passes));
  };
  if (std::ranges::any_of(tables_, waits)) co_return Status();
  STROM_CO_TRY(co_await checkpoint());
  STROM_CO_TRY(co_await confirm());
  publish();
  worker_.reach_sync(*std::exchange(sync_, std::nullopt));
  co_return Status();
}

bool Driver::has_reached(const Table& table, LogPosition position) const {
  return table.following && std::max(reached_, table.state.position) >= position;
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
  const std::string command =
      has_history_ ? resync_command(pipeline, table.state.target)
                   : fmt::format("`strom ingest resync {}`, which deletes the rows that the source lacks",
                                 pipeline.name);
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

}  // namespace strom::ingest::database
