// The driver's work outside the stream: reading the catalog, and starting, emptying and copying tables.
#include "base/logging.h"
#include "ingest/database/driver.h"
#include "ingest/names.h"

namespace strom::ingest::database {

namespace {

constexpr size_t kPageBytes = 2 << 20;

}  // namespace

async::Task<Status> Driver::read_catalog() {
  STROM_CO_TRY(co_await ask(&Source::unblock_writes));
  std::vector<SourceTable> described = STROM_CO_TRY(co_await ask(&Source::describe));
  std::map<SourceName, Table*> missing;
  for (Table& table : tables_) missing[table.state.name] = &table;
  size_t listed = static_cast<size_t>(std::ranges::count(tables_, true, &Table::listed));
  size_t surplus = 0;
  for (SourceTable& now : described) {
    const auto known = missing.extract(now.name);
    if (known && (known.mapped()->listed || known.mapped()->stopped())) {
      set_described(*known.mapped(), std::move(now));
      STROM_CO_TRY(co_await follow_catalog(*known.mapped()));
    } else if (++listed > model::kMaxPipelineTables) {
      ++surplus;
    } else {
      STROM_CO_TRY(add_table(std::move(now)));
    }
  }
  for (const auto& [name, table] : missing) {
    if (table->state.phase != Phase::kNew) {
      stop_until_resync(*table, "the source table was dropped or renamed");
      continue;
    }
    table->listed = false;
    table->error.clear();
    table->state.broken.clear();
    table->state.other_reader = false;
  }
  // Whoever has advanced the slot still needs it, such as the original of a copied cluster.
  if (!has_history_ && std::ranges::none_of(tables_, &TableState::other_reader, &Table::saved) &&
      std::ranges::none_of(tables_, &TableState::needs_log, &Table::saved))
    STROM_CO_TRY(co_await ask(&Source::release_log));
  LogRetention retention = STROM_CO_TRY(co_await ask(&Source::retention));
  if (surplus > 0) {
    retention.warnings.push_back(
        {.code = "too_many_tables",
         .message = fmt::format("{} tables are not ingested, because the limit is {}", surplus,
                                model::kMaxPipelineTables),
         .remedy = "divide the tables among several pipelines with --tables",
         .urgent = true});
  }
  worker_.report().retained_bytes = retention.bytes;
  worker_.report().warnings = std::move(retention.warnings);
  co_return Status();
}

Status Driver::add_table(SourceTable described) {
  const model::Pipeline& pipeline = worker_.pipeline();
  std::vector<model::PipelineTable> taken = worker_.checkpoint().tables;
  bool ambiguous = false;  // a dot in a name can give two tables the same text
  for (const Table& table : tables_) {
    if (!table.listed) continue;
    taken.push_back({table.state.name.to_string(), table.state.target});
    ambiguous = ambiguous || taken.back().source == described.name.to_string();
  }
  const model::SourceUrl url = STROM_TRY(model::SourceUrl::parse(pipeline.from));
  const std::string target =
      ambiguous ? target_name(described.name.to_string(), taken) : target_name(described.name, url, taken);
  const TableState state{
      .name = described.name, .target = target, .resync = pipeline.resync_revision(target)};
  set_described(tables_.emplace_back(worker_, state), std::move(described));
  next_start_ = next_checkpoint_ = {};
  return {};
}

async::Task<Status> Driver::follow_catalog(Table& table) {
  if (table.state.phase == Phase::kNew) co_return Status();
  const SourceTable& now = table.described;
  if (now.id == table.state.id && !now.published && !now.problem.empty())
    stop_until_resync(table, now.problem + ". It has left the publication, so changes are missing");
  if (table.stopped()) co_return Status();
  if (now.id != table.state.id) {
    stop_until_resync(table, "the source table was replaced by another of the same name");
    co_return Status();
  }
  if (!now.problem.empty() && !now.key.empty()) {
    stop_until_resume(table, now.problem);
    co_return Status();
  }
  if (now.marker != table.state.marker) {
    const Result<std::vector<Doubt>> doubts = co_await ask(&Source::verify, now, table.state.marker);
    if (!doubts.ok()) {
      if (doubts.code() != kTableBroken) co_return doubts.error();
      stop_until_resync(table, doubts.error().message);
      co_return Status();
    }
    for (const Doubt& doubt : *doubts) raise_doubt(table, doubt);
    table.state.marker = now.marker;
  }
  co_return co_await follow_columns(table);
}

async::Task<Status> Driver::start_tables() {
  bool started = false;
  for (Table& table : tables_) {
    if (!table.active() || table.state.phase != Phase::kNew || worker_.stopping()) continue;
    // The pipeline must own a table before it creates it.
    if (std::ranges::count(worker_.checkpoint().tables, table.state.target, &model::PipelineTable::table) ==
        0)
      STROM_CO_TRY(co_await checkpoint());
    if (!table.active()) continue;
    if (!has_history_) {
      publish();
      STROM_CO_TRY(co_await ask(&Source::create));
      has_history_ = true;
      next_catalog_ = {};  // It reports the retained log.
    }
    STROM_CO_TRY(co_await start_table(table));
    started = started || table.state.phase != Phase::kNew;
  }
  // All workers must agree on a table's start and era before one of them writes a row.
  if (started) STROM_CO_TRY(co_await checkpoint());
  co_return Status();
}

async::Task<Status> Driver::start_table(Table& table) {
  Result<std::optional<TableStart>> start = co_await ask(&Source::start_table, table.described);
  if (!start.ok()) {
    if (start.code() != kTableBroken) co_return start.error();
    stop_until_resync(table, start.error().message);
    co_return Status();
  }
  if (!start->has_value()) co_return Status();
  set_described(table, std::move((*start)->table));
  const Result<model::SourcePosition> era = co_await table.mirror.create(table.state, table.described);
  if (!era.ok()) co_return absorb(table, era.error());
  TableState& state = table.state;
  STROM_CHECK(*era > state.count, "a copy starts after all earlier changes of its table");
  state.phase = Phase::kEmptying;
  state.id = table.described.id;
  state.marker = table.described.marker;
  state.position = (*start)->position;
  state.count = *era;
  log_info("ingest", "copy started pipeline={} table={} position={}", worker_.pipeline().name, state.target,
           source_.position_text(state.position));
  co_return Status();
}

Driver::Table* Driver::next_to_copy() {
  for (Table& table : tables_) {
    if (table.active() && (table.state.phase == Phase::kEmptying || table.state.phase == Phase::kCopying))
      return &table;
  }
  return nullptr;
}

async::Task<Status> Driver::copy_some(Table& table) {
  STROM_CHECK(model::era_of(table.saved.count) == model::era_of(table.state.count),
              "a start is stored before the first row");
  if (table.state.phase == Phase::kCopying) co_return co_await copy_page(table);
  const Result<bool> empty = co_await table.mirror.empty_some(table.state.count);
  if (!empty.ok()) co_return absorb(table, empty.error());
  if (*empty) {
    table.state.phase = Phase::kCopying;
    table.state.count = table.state.count + 1;
  }
  co_return Status();
}

async::Task<Result<std::optional<CopyPage>>> Driver::read_page(Table& table) {
  const SourceTable described = table.described;
  Result<CopyPage> page = co_await ask(&Source::copy_page, described, table.state.last_key, kPageBytes);
  if (!page.ok() && page.code() != kTableBroken) co_return page.error();
  if (!page.ok() ||
      std::ranges::any_of(page->rows, [](const SourceRow& row) { return !row.invalid.empty(); })) {
    // A column may have been widened since the catalog was read.
    STROM_CO_TRY(co_await read_catalog());
    if (!table.active() || table.described.columns != described.columns ||
        table.described.marker != described.marker)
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
  std::optional<CopyPage> page = STROM_CO_TRY(co_await read_page(table));
  if (!page) co_return Status();
  STROM_CHECK(state.phase == Phase::kCopying && !table.following, "copied rows precede all changes");
  const int64_t rows = std::ssize(page->rows);
  const Status written = co_await table.mirror.copy(state.count, table.described, std::move(page->rows));
  if (!written.ok()) co_return absorb(table, written);
  if (rows > 0) state.last_key = std::move(page->last_key);
  state.copied_rows += rows;
  if (!page->last) co_return Status();
  state.consistent_at = STROM_CO_TRY(co_await ask(&Source::current_position));
  state.phase = Phase::kCopied;
  state.last_key.clear();
  log_info("ingest", "copy finished pipeline={} table={} rows={}", worker_.pipeline().name, state.target,
           state.copied_rows);
  co_return Status();
}

}  // namespace strom::ingest::database
