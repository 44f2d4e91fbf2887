#include "ingest/database/table_set.h"

#include "base/logging.h"

namespace strom::ingest::database {

std::optional<Event> stop_event(const Error& error) {
  if (!stops_table(error.code)) return std::nullopt;
  if (error.code == ErrorCode::kTableNotExist || error.code == ErrorCode::kDatabaseNotExist)
    return event::Broke{"the target table was dropped"};
  if (error.code == client::kSourceTargetLost || error.code == client::kSourceFenced)
    return event::Broke{error.message};
  return event::Failed{error.message};
}

void TableSet::apply(Table& table, const Event& event) {
  const Stage before = table.stage;
  const bool was_stopped = table.stopped();
  const bool drained = table.drains_to.has_value();
  if (advance(table, event, {worker.pipeline(), worker.rules(), has_history, reached, worker.wall_ms()}))
    agenda.catalog = agenda.starts = agenda.checkpoint = {};
  if (drained != table.drains_to.has_value()) table.mirror.rewind();
  if (table.stage == before) return;
  if (table.stage == Stage::kBroken) agenda.checkpoint = {};
  // The error may quote a row, which only the readers of the table may see.
  if (table.stopped() && !was_stopped)
    log_warn("ingest", "table stopped, see `strom ingest status` pipeline={} table={}",
             worker.pipeline().name, table.state.target);
  if (table.stage == Stage::kGone)
    log_warn("ingest", "source table is gone, keeping its target pipeline={} table={}",
             worker.pipeline().name, table.state.target);
}

Status TableSet::absorb(Table& table, Status status) {
  const std::optional<Event> stop = status.ok() ? std::nullopt : stop_event(status.error());
  if (!stop) return status;
  apply(table, *stop);
  return {};
}

void TableSet::take_snapshot(Table& table) {
  STROM_CHECK(snapshot_table_ == nullptr, "a source has one snapshot at a time");
  snapshot_table_ = &table;
}

async::Task<Status> TableSet::release_snapshot() {
  if (snapshot_table_ == nullptr || snapshot_table_->stage == Stage::kCopying) co_return Status();
  const LogComparison* log = snapshot_table_->mirror.log_comparison().get();
  if (snapshot_table_->pass && log != nullptr && log->needs_snapshot()) co_return Status();
  snapshot_table_ = nullptr;
  agenda.starts = {};
  co_return co_await ask(&Source::end_snapshot);
}

}  // namespace strom::ingest::database
