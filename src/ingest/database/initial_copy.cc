// The driver's work outside the stream: starting, emptying and copying tables.
#include "base/logging.h"
#include "ingest/database/driver.h"

namespace strom::ingest::database {

async::Task<Status> Driver::start_tables() {
  std::vector<Table*> started;
  // A start may read the catalog, which adds tables.
  for (size_t i = 0; i < tables_.size() && !worker_.stopping(); ++i) {
    Table& table = tables_[i];
    if (table.state.phase != Phase::kNew) continue;
    table.deferred = !table.state.gone && worker_.wall_ms() < table.state.lost_log_repair_ms;
    // A renamed table keeps its ID, and each ID has only one follower.
    const auto has_its_id = [&](const Table& other) {
      return other.drains_to && other.state.id == table.described.id;
    };
    if (!table.active() || std::ranges::any_of(tables_, has_its_id)) continue;
    // The pipeline must own a table before it creates it.
    if (std::ranges::count(worker_.checkpoint().tables, table.state.target, &model::PipelineTable::table) ==
        0)
      STROM_CO_TRY(co_await checkpoint());
    if (!table.active() || !STROM_CO_TRY(co_await ensure_history(table))) continue;
    STROM_CO_TRY(co_await start_table(table));
    if (table.state.phase != Phase::kNew) started.push_back(&table);
  }
  if (!started.empty()) STROM_CO_TRY(co_await enter_eras(std::move(started)));
  co_return Status();
}

// Returns whether the table may start. A new history discards the slot of a lost one, which needs a resync.
async::Task<Result<bool>> Driver::ensure_history(Table& table) {
  if (has_history_) co_return true;
  if (std::ranges::any_of(tables_, [](const Table& other) { return !other.state.broken.empty(); }) &&
      std::ranges::none_of(tables_,
                           [](const Table& other) { return other.active() && other.state.replace; })) {
    stop_until_resume(
        table,
        fmt::format("the pipeline has lost its place in the source's log; run `strom ingest resync {}`",
                    worker_.pipeline().name));
    co_return false;
  }
  publish();
  STROM_CO_TRY(co_await ask(&Source::create));
  has_history_ = true;
  next_catalog_ = {};  // It reports the retained log.
  co_return true;
}

async::Task<Status> Driver::start_table(Table& table) {
  STROM_CO_TRY(co_await release_snapshot());
  if (table.described.append_only && snapshot_table_ != nullptr) co_return Status();
  Result<std::optional<TableStart>> start = co_await ask(&Source::start_table, table.described);
  if (!start.ok()) {
    if (start.code() != kTableBroken) co_return start.error();
    // The table may have been dropped or replaced since the catalog was read.
    const std::string id = table.described.id;
    STROM_CO_TRY(co_await read_catalog());
    if (table.active() && table.described.id == id) stop_until_resync(table, start.error().message);
    co_return Status();
  }
  if (!start->has_value()) co_return Status();
  set_described(table, std::move((*start)->table));
  if (table.described.append_only) snapshot_table_ = &table;
  if (table.mirror.is_open() && !table.state.rejoins) {
    STROM_CO_TRY(co_await join_checkpoint());
    co_await table.mirror.close();
  }
  co_return absorb(table, co_await start_target(table, (*start)->position));
}

// A target with rows keeps them, follows the stream from `position` on, and is repaired.
async::Task<Status> Driver::start_target(Table& table, LogPosition position) {
  TableState& state = table.state;
  model::SourcePosition era{0};
  table.columns.followed = table.columns.awaits_renames = false;
  if (state.recreates) STROM_CO_TRY(co_await recreate_log(table));
  if (state.rejoins) {
    if (!table.mirror.is_open()) STROM_CO_TRY(co_await table.mirror.open(state));
    if (!check_key(table)) co_return Status();
    era = STROM_CO_TRY(table.mirror.next_era(state.count));
  } else {
    era = STROM_CO_TRY(co_await table.mirror.create(state, table.described));
    STROM_CO_TRY(co_await start_columns(table));
    if (table.mirror.is_log()) state.first_new_column = table.mirror.next_column_id();
    if (state.replace && worker_.can_repair() && co_await table.mirror.row_count() != 0)
      state.unverified = {.reason = "the table is being resynced", .resynced = true};
  }
  STROM_CHECK(era > state.count, "a table starts after all its earlier changes");
  state.held = std::exchange(state.rejoins, false);
  const bool repairs = state.held || state.unverified.resynced;
  state.phase = repairs ? Phase::kCopied : Phase::kEmptying;
  state.id = table.described.id;
  excluded_.add_mirrored(state.name, state.id);
  state.marker = table.described.marker;
  state.position = state.consistent_at = position;
  state.count = repairs ? era + 1 : era;
  log_info("ingest", "{} started pipeline={} table={} position={}", repairs ? "repair" : "copy",
           worker_.pipeline().name, state.target, source_.position_text(position));
  co_return Status();
}

Driver::Table* Driver::next_to_copy() {
  if (snapshot_table_ != nullptr && snapshot_table_->is_copying()) return snapshot_table_;
  for (Table& table : tables_) {
    if (table.is_copying()) return &table;
  }
  return nullptr;
}

async::Task<Status> Driver::copy_some(Table& table) {
  STROM_CHECK(model::era_of(table.saved.count) == model::era_of(table.state.count),
              "a start is stored before the first row");
  if (table.mirror.is_log() && snapshot_table_ != &table) {
    restart_log(table, "the copy was interrupted");
    co_return Status();
  }
  if (table.state.phase == Phase::kCopying) co_return co_await copy_page(table);
  const Result<bool> empty = co_await table.mirror.empty_some(table.state.count);
  if (!empty.ok()) co_return absorb(table, empty.error());
  if (*empty) {
    table.state.phase = Phase::kCopying;
    table.state.count = table.state.count + 1;
  }
  co_return Status();
}

async::Task<Result<std::optional<CopyPage>>> Driver::accept_page(Table& table, Result<CopyPage> page) {
  if (!page.ok() && page.code() != kTableBroken) co_return page.error();
  const bool may_leak =
      table.described.append_only ? !table.state.columns.exclusions.empty() : excluded_.in_use();
  if (!page.ok() || (!page->rows.empty() && may_leak) ||
      std::ranges::any_of(page->rows, [](const SourceRow& row) { return !row.invalid.empty(); })) {
    // A column may have been widened since the catalog was read, or an excluded one may have taken its name.
    const SourceTable described = table.described;
    std::optional<SourceTable> now;
    if (page.ok()) now = STROM_CO_TRY(co_await ask(&Source::peek, described));
    if (!now || now->columns != table.columns.catalog.columns || now->marker != described.marker ||
        excluded_.columns().of(*now).visible(*now).columns != described.columns)
      STROM_CO_TRY(co_await read_catalog());
    if (!table.active() || table.drains_to || table.state.phase == Phase::kNew ||
        table.described.columns != described.columns || table.described.marker != described.marker)
      co_return std::optional<CopyPage>();
  }
  if (!page.ok()) {
    stop_until_resync(table, page.error().message);
    co_return std::optional<CopyPage>();
  }
  co_return std::optional(*std::move(page));
}

async::Task<Status> Driver::copy_page(Table& table) {
  TableState& state = table.state;
  Result<CopyPage> read = co_await table.pages.read(worker_, source_, table.described, state);
  std::optional<CopyPage> page = STROM_CO_TRY(co_await accept_page(table, std::move(read)));
  // A snapshot cannot repeat a page.
  if (!page && table.mirror.is_log() && table.is_copying())
    restart_log(table, "the table was altered during its copy");
  if (!page) co_return Status();
  STROM_CHECK(state.phase == Phase::kCopying && !table.following, "copied rows precede all changes");
  const Status written =
      co_await table.pages.write(worker_, source_, table.mirror, table.described, state, *page);
  if (!written.ok()) co_return absorb(table, written);
  if (!page->last) co_return Status();
  state.consistent_at = STROM_CO_TRY(co_await ask(&Source::current_position));
  state.phase = Phase::kCopied;
  state.last_key.clear();
  log_info("ingest", "copy finished pipeline={} table={} rows={}", worker_.pipeline().name, state.target,
           state.copied_rows);
  co_return Status();
}

}  // namespace strom::ingest::database
