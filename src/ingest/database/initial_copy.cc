#include "ingest/database/initial_copy.h"

#include "base/logging.h"
#include "ingest/database/history.h"
#include "ingest/database/table_target.h"

namespace strom::ingest::database {

namespace {

SourceTable with_pinned_types(SourceTable table, const ColumnLinks& links, const model::Schema& schema) {
  const std::vector<SourceColumn> linked = links.source_columns(schema);
  for (size_t i = 0; i < linked.size(); ++i) {
    const auto source = std::ranges::find(table.columns, linked[i].name, &SourceColumn::name);
    const auto target = std::ranges::find(schema.columns(), links.links[i].column, &model::Column::id);
    if (links.links[i].pinned && source != table.columns.end() && target != schema.columns().end())
      source->type = target->type;
  }
  return table;
}

TableState state_of_page(TableState state, std::vector<std::string> after) {
  state.last_key = std::move(after);
  state.copied_rows = 0;
  state.buckets.reset();
  return state;
}

}  // namespace

async::Task<Status> InitialCopy::start_tables() {
  std::vector<Table*> started;
  // A start may read the catalog, which adds tables.
  for (size_t i = 0; i < tables_.size() && !worker_.stopping(); ++i) {
    Table& table = tables_[i];
    if (table.stage == Stage::kWaiting || table.stage == Stage::kDeferred)
      tables_.apply(table, event::Waited{});
    // A renamed table keeps its ID, and each ID has only one follower.
    const auto has_its_id = [&](const Table& other) {
      return other.drains_to && other.state.id == table.described.id;
    };
    if (table.stage != Stage::kWaiting || std::ranges::any_of(tables_, has_its_id)) continue;
    // The pipeline must own a table before it creates it.
    if (std::ranges::count(worker_.checkpoint().tables, table.state.target, &model::PipelineTable::table) ==
        0)
      STROM_CO_TRY(co_await checkpointer_.store());
    if (!table.active() || !STROM_CO_TRY(co_await ensure_history(table))) continue;
    STROM_CO_TRY(co_await start_table(table));
    if (table.state.phase != Phase::kNew) started.push_back(&table);
  }
  if (!started.empty()) STROM_CO_TRY(co_await enter_eras(tables_, checkpointer_, std::move(started)));
  co_return Status();
}

// Returns whether the table may start. A new history discards the slot of a lost one, which needs a resync.
async::Task<Result<bool>> InitialCopy::ensure_history(Table& table) {
  if (tables_.has_history) co_return true;
  if (std::ranges::any_of(tables_, [](const Table& other) { return !other.state.broken.empty(); }) &&
      std::ranges::none_of(tables_,
                           [](const Table& other) { return other.active() && other.state.replace; })) {
    tables_.apply(table,
                  event::Failed{fmt::format(
                      "the pipeline has lost its place in the source's log; run `strom ingest resync {}`",
                      worker_.pipeline().name)});
    co_return false;
  }
  STROM_CO_TRY(co_await worker_.check_current());  // The slot may be a successor's by now.
  STROM_CO_TRY(co_await tables_.ask(&Source::create));
  tables_.has_history = true;
  tables_.agenda.catalog = {};  // It reports the retained log.
  co_return true;
}

async::Task<Status> InitialCopy::start_table(Table& table) {
  STROM_CO_TRY(co_await tables_.release_snapshot());
  if (table.described.append_only && tables_.snapshot_table() != nullptr) co_return Status();
  Result<std::optional<TableStart>> start = co_await tables_.ask(&Source::start_table, table.described);
  if (!start.ok()) {
    if (start.code() != kTableBroken) co_return start.error();
    // The table may have been dropped or replaced since the catalog was read.
    const std::string id = table.described.id;
    STROM_CO_TRY(co_await catalog_.read());
    if (table.active() && table.described.id == id) tables_.apply(table, event::Broke{start.error().message});
    co_return Status();
  }
  if (!start->has_value()) co_return Status();
  columns_.set_described(table, std::move((*start)->table));
  if (table.described.append_only) tables_.take_snapshot(table);
  if (table.mirror.is_open() && !table.state.rejoins) {
    STROM_CO_TRY(co_await checkpointer_.join());
    co_await table.mirror.close();
  }
  const Status started = co_await start_target(table, (*start)->position);
  // The stored properties may be the cause, and no remedy could change them.
  if (!started.ok() && stops_table(started.code()) && !std::exchange(table.state.successor, {}).empty()) {
    log_warn("ingest", "discarded the stored properties of a recreated table pipeline={} table={}",
             worker_.pipeline().name, table.state.target);
  }
  co_return tables_.absorb(table, started);
}

async::Task<Status> InitialCopy::start_target(Table& table, LogPosition position) {
  TableState& state = table.state;
  model::SourcePosition era{0};
  bool has_rows = false;
  table.columns.followed = table.columns.awaits_renames = false;
  if (state.recreates) STROM_CO_TRY(co_await recreate_log(table));
  if (!table.active()) co_return Status();
  if (state.rejoins) {
    if (!table.mirror.is_open()) STROM_CO_TRY(co_await table.mirror.open(state));
    if (!columns_.check_key(table)) co_return Status();
    era = STROM_CO_TRY(table.mirror.next_era(state.count));
  } else {
    era = STROM_CO_TRY(co_await table.mirror.create(state, table.described));
    STROM_CO_TRY(co_await columns_.start(table));
    if (table.mirror.is_log()) state.first_new_column = table.mirror.next_column_id();
    has_rows = state.replace && worker_.can_repair() && co_await table.mirror.row_count() != 0;
  }
  tables_.apply(table, event::Started{table.described, position, era, has_rows});
  tables_.excluded.add_mirrored(state.name, state.id);
  log_info("ingest", "{} started pipeline={} table={} position={}",
           state.phase == Phase::kCopied ? "repair" : "copy", worker_.pipeline().name, state.target,
           tables_.source.position_text(position));
  co_return Status();
}

async::Task<Status> InitialCopy::recreate_log(Table& table) {
  TableState& state = table.state;
  // A table that was swapped in since must be admitted like any other.
  state.recreates = state.id == table.described.id && table.described.append_only;
  if (!state.recreates) co_return Status();
  STROM_CO_TRY(co_await checkpointer_.store());
  if (!table.active()) co_return Status();
  co_await table.mirror.close();
  std::optional<model::TableInfo> old = STROM_CO_TRY(co_await find_target(worker_, state.target));
  // Another table may have taken the name since. It is used only if it has nothing to lose.
  const bool is_other = old && state.buckets && old->table_id != state.buckets->table;
  if (old && !is_other) {
    const SourceTable typed = with_pinned_types(table.described, state.columns.links, old->schema);
    const model::Schema schema = STROM_CO_TRY(target_schema(typed, worker_.rules()));
    model::TableDescriptor successor = STROM_CO_TRY(successor_of(worker_, *old, schema));
    state.successor = successor.to_json();
    STROM_CO_TRY(co_await checkpointer_.store());
    if (!table.active()) co_return Status();
    STROM_CO_TRY(co_await recreate_target(worker_, *std::move(old), std::move(successor)));
  }
  tables_.apply(table, event::Restarted{!is_other});
  co_return Status();
}

Table* InitialCopy::next_table() const {
  Table* reader = tables_.snapshot_table();
  if (reader != nullptr && reader->stage == Stage::kCopying) return reader;
  const auto found = std::ranges::find(tables_, Stage::kCopying, &Table::stage);
  return found == tables_.end() ? nullptr : &*found;
}

async::Task<Status> InitialCopy::copy_some() {
  Table* next = next_table();
  if (next == nullptr) co_return Status();
  Table& table = *next;
  STROM_CHECK(model::era_of(table.saved.count) == model::era_of(table.state.count),
              "a start is stored before the first row");
  if (table.mirror.is_log() && tables_.snapshot_table() != &table) {
    tables_.apply(table, event::Interrupted{"the copy was interrupted", true});
    co_return Status();
  }
  if (table.state.phase == Phase::kEmptying) {
    const Result<bool> empty = co_await table.mirror.empty_some(table.state.count);
    if (!empty.ok()) co_return tables_.absorb(table, empty.error());
    if (*empty) tables_.apply(table, event::Emptied{});
    co_return Status();
  }
  Result<CopyPage> read = co_await read_page(table);
  std::optional<CopyPage> page = STROM_CO_TRY(co_await catalog_.accept_page(table, std::move(read)));
  // A snapshot cannot repeat a page.
  if (!page && table.mirror.is_log() && table.stage == Stage::kCopying)
    tables_.apply(table, event::Interrupted{"the table was altered during its copy", true});
  if (!page) co_return Status();
  STROM_CHECK(table.state.phase == Phase::kCopying, "copied rows precede all changes");
  if (const Status written = co_await write_page(table, *page); !written.ok())
    co_return tables_.absorb(table, written);
  if (!page->last) co_return Status();
  const LogPosition log_end = STROM_CO_TRY(co_await tables_.ask(&Source::current_position));
  tables_.apply(table, event::Copied{log_end});
  log_info("ingest", "copy finished pipeline={} table={} rows={}", worker_.pipeline().name,
           table.state.target, table.state.copied_rows);
  co_return Status();
}

async::Task<Result<CopyPage>> InitialCopy::read_page(Table& table) {
  const SourceTable& described = table.described;
  std::optional<Ahead> ahead = std::exchange(ahead_, std::nullopt);
  if (ahead && ahead->table.columns == described.columns && ahead->table.marker == described.marker &&
      ahead->state == state_of_page(table.state, table.state.last_key))
    co_return std::move(ahead->page);
  co_return co_await tables_.ask(&Source::copy_page, described, table.state.last_key, kPageBytes);
}

// Writes the rows and moves the state past them. Meanwhile it reads the next page.
async::Task<Status> InitialCopy::write_page(Table& table, CopyPage& page) {
  TableState& state = table.state;
  const int64_t rows = std::ssize(page.rows);
  std::optional<async::Started<Result<CopyPage>>> next;
  // The snapshot of an append-only table cannot repeat a page, so none may be discarded.
  if (rows > 0 && !page.last && !table.mirror.is_log())
    next.emplace(worker_.loop(), tables_.ask(&Source::copy_page, table.described, page.last_key, kPageBytes));
  const Status written = co_await table.mirror.copy(state.count, table.described, std::move(page.rows));
  Status connected;
  if (next) {
    Result<CopyPage> read = co_await next->join();
    // The connection may be unusable, so nothing else must try it first.
    if (read.code() == ErrorCode::kNetwork || read.code() == ErrorCode::kRequestTimeOut)
      connected = read.error();
    if (written.ok() && connected.ok())
      ahead_.emplace(Ahead{table.described, state_of_page(state, page.last_key), std::move(read)});
  }
  STROM_CO_TRY(written);
  if (rows > 0) state.last_key = std::move(page.last_key);
  state.copied_rows += rows;
  if (table.mirror.is_log()) state.count = state.count + rows;
  co_return connected;
}

}  // namespace strom::ingest::database
