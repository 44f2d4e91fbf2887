// The driver's continuation of a stored history: after a restart, a failover, or a gap in the source's log.
#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/database/driver.h"
#include "ingest/names.h"

namespace strom::ingest::database {

namespace {

// A source that keeps losing its log must not be read again and again.
constexpr Millis kLostLogRepairInterval = std::chrono::hours(24);

}  // namespace

async::Task<Status> Driver::load() {
  // The source must not wait for targets that fail to open.
  STROM_CO_TRY(co_await ask(&Source::unblock_writes));
  State stored = STROM_CO_TRY(State::parse_json(worker_.checkpoint().state));
  stored.follow_database(worker_.pipeline());
  bool resyncs = false;
  bool needs_history = false;
  for (const TableState& state : stored.tables) {
    if (!selects_table(worker_.pipeline(), state.name)) continue;
    Table& table = tables_.emplace_back(worker_, state);
    if (const int64_t revision = worker_.pipeline().resync_revision(state.target); revision > state.resync) {
      table.state = state.restarted();
      table.state.resync = revision;
      resyncs = true;
    }
    needs_history = needs_history || table.state.needs_history();
  }
  // A resync of everything does not depend on the old history, which may be lost without that being known.
  has_history_ = !stored.source.empty() && (needs_history || !resyncs);
  if (has_history_) {
    Status resumed = co_await resume_history(stored);
    if (resumed.code() == kHistoryLost || resumed.code() == kLogLost) {
      lose_history(resumed.error());
    } else if (!resumed.ok()) {
      co_return resumed;
    }
  }
  const bool moved = has_history_ && source_.has_new_positions();
  const bool may_have_lost_rows = moved || source_.may_have_lost_copied_rows();
  for (Table& table : tables_) {
    TableState& state = table.state;
    if (state.needs_log() && !state.is_consistent() && may_have_lost_rows) {
      log_warn("ingest", "source restarted during a copy, copying again pipeline={} table={}",
               worker_.pipeline().name, state.target);
      state = state.restarted();
    }
    if (!state.needs_log()) continue;
    STROM_CO_TRY(absorb(table, co_await table.mirror.open(state)));
    // The source has vouched only for the checkpoint, and the target may have later changes.
    if (may_have_lost_rows && (!table.mirror.is_open() || state.count < table.mirror.initial_count()))
      raise_doubt(table,
                  {Doubt::Kind::kUnlogged, "the source restarted or failed over after the last checkpoint"});
  }
  if (moved) STROM_CO_TRY(co_await translate_positions());
  co_return Status();
}

async::Task<Status> Driver::resume_history(const State& stored) {
  if (!stored.renewing) {
    Status resumed = co_await ask(&Source::resume, stored.source);
    if (resumed.code() != kLogLost || !worker_.rules().auto_repair) co_return resumed;
    log_warn("ingest", "source lost its log, repairing pipeline={} reason={}", worker_.pipeline().name,
             printable(resumed.error().message));
    for (Table& table : tables_) {
      if (table.state.needs_log()) lose_log(table, "the source no longer had the log that the table needed");
    }
  }
  // Without this checkpoint, the next worker would take the new slot for one that another reader has
  // advanced.
  renewed_source_ = stored.source;
  STROM_CO_TRY(co_await checkpoint());
  renewed_source_.clear();
  STROM_CO_TRY(co_await ask(&Source::describe));
  co_return co_await ask(&Source::renew, stored.source);
}

// The new server may order and split changes differently, so their numbers start again in a new era.
async::Task<Status> Driver::translate_positions() {
  std::map<LogPosition, std::vector<Table*>> by_position;
  for (Table& table : tables_) {
    if (table.state.needs_log()) by_position[table.state.position].push_back(&table);
  }
  std::vector<Table*> moved;
  for (const auto& [stored, tables] : by_position) {
    const std::optional<LogPosition> position = STROM_CO_TRY(co_await ask(&Source::translate, stored));
    for (Table* table : tables) {
      TableState& state = table->state;
      if (const Result<model::SourcePosition> era = table->mirror.next_era(state.count); !era.ok()) {
        stop_until_resync(*table, era.error().message);
      } else if (!position) {
        lose_log(*table, "the source failed over to a server without the log that the table needs");
      } else if (worker_.rules().append_only(in_rules(state.name)) &&
                 (!table->mirror.is_open() || state.count < table->mirror.initial_count())) {
        // A replay under new numbers would append the rows since the checkpoint again.
        interrupt(*table, {Doubt::Kind::kLogGap, "the source failed over after the last checkpoint"});
        state.unverified.resumed = true;
      } else {
        state.position = state.consistent_at = *position;
        state.count = *era + 1;
        moved.push_back(table);
      }
      // A checkpoint falls back on this state, which must not have a position of the old server.
      table->saved = state;
    }
  }
  log_info("ingest", "source failed over, continuing pipeline={} tables={}", worker_.pipeline().name,
           moved.size());
  co_return co_await enter_eras(std::move(moved));
}

// All workers must agree on a table's start and era before one of them writes a row.
async::Task<Status> Driver::enter_eras(std::vector<Table*> tables) {
  STROM_CO_TRY(co_await checkpoint());
  for (Table* table : tables) {
    if (!table->stopped() && table->state.phase == Phase::kCopied)
      STROM_CO_TRY(absorb(*table, co_await table->mirror.enter_era(table->state.count)));
  }
  co_return Status();
}

void Driver::lose_history(const Error& error) {
  has_history_ = false;
  for (Table& table : tables_) {
    // A consent from before this run did not concern another history.
    const bool restarts = table.state.replace && table.state.resync == table.saved.resync;
    if (table.state.needs_history() || restarts) stop_until_resync(table, error.message, error.cause);
  }
}

void Driver::lose_log(Table& table, const std::string& reason) {
  const int64_t earliest = table.state.lost_log_repair_ms + kLostLogRepairInterval.count();
  raise_doubt(table, {Doubt::Kind::kLogGap, reason});
  table.state.lost_log_repair_ms = std::max(worker_.wall_ms(), earliest);
}

void Driver::interrupt(Table& table, const Doubt& doubt) {
  leave_stream(table);
  if (table.pass) table.pass->ended = true;
  table.pass_position.reset();
  table.admitted.reset();
  table.state = table.state.interrupted(doubt);
  next_catalog_ = next_start_ = next_checkpoint_ = {};
}

// Otherwise the source would discard the log that the other tables need, too.
void Driver::release_positions() {
  if (!retention_limit_ || !streaming_) return;
  for (Table& table : tables_) {
    if (table.active() || !table.state.needs_log() ||
        reached_ < table.state.position + static_cast<LogPosition>(*retention_limit_ / 2))
      continue;
    log_warn("ingest", "released the position of a stopped table pipeline={} table={}",
             worker_.pipeline().name, table.state.target);
    interrupt(table, {Doubt::Kind::kLogGap, "the table released the source's log while it was stopped"});
    table.state.unverified.resumed = table.state.rejoins;
  }
}

}  // namespace strom::ingest::database
