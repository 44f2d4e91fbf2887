#include "ingest/database/catalog.h"

#include <set>

#include "base/logging.h"
#include "ingest/database/check.h"
#include "ingest/names.h"
#include "ingest/work_tables.h"

namespace strom::ingest::database {

namespace {

constexpr size_t kMaxTableWarnings = 50;

void limit_table_warnings(std::vector<model::SourceWarning>& warnings) {
  if (const size_t total = warnings.size(); total > kMaxTableWarnings) {
    std::ranges::partition(warnings, &model::SourceWarning::urgent);
    warnings.resize(kMaxTableWarnings);
    warnings.push_back(
        {.code = "more_warnings",
         .message = fmt::format("{} more warnings about tables are not shown", total - kMaxTableWarnings),
         .remedy = "`strom ingest create --dry-run` lists every table"});
  }
}

void warn_of_limits(std::vector<model::SourceWarning>& warnings, size_t surplus,
                    const ExcludedColumns& excluded) {
  if (surplus > 0) {
    warnings.push_back({.code = "too_many_tables",
                        .message = fmt::format("{} tables are not ingested, because the limit is {}", surplus,
                                               model::kMaxPipelineTables),
                        .remedy = "divide the tables among several pipelines with --tables",
                        .urgent = true});
  }
  if (excluded.unfollowed() > 0) {
    warnings.push_back(
        {.code = "unfollowed_tables",
         .message = fmt::format("the checkpoint had no room to follow the excluded columns of {} unselected "
                                "tables through renames",
                                excluded.unfollowed()),
         .remedy = "before you select another table, exclude its columns by their present names"});
  }
}

std::set<std::string> streamed_ids(TableSet& tables) {
  std::set<std::string> ids;
  for (const Table& table : tables) {
    if (table.stage == Stage::kJoining || table.following()) ids.insert(table.state.id);
  }
  return ids;
}

}  // namespace

async::Task<Status> Catalog::read() {
  tables_.agenda.catalog_before_repair = false;
  STROM_CO_TRY(co_await tables_.ask(&Source::unblock_writes));
  tables_.excluded.columns().set_streamed(streamed_ids(tables_));
  std::vector<SourceTable> described = STROM_CO_TRY(co_await tables_.ask(&Source::describe));
  std::vector<model::SourceWarning> warnings = skip_tables(described);
  stop_if_all_are_lost(described);
  std::map<SourceName, Table*> missing;
  for (Table& table : tables_) missing[table.state.name] = &table;
  size_t surplus = 0;
  for (SourceTable& now : described) {
    const auto known = missing.extract(now.name);
    if (known && known.mapped()->stage != Stage::kForgotten) {
      if (now.id != known.mapped()->state.id && STROM_CO_TRY(co_await must_drain(*known.mapped()))) continue;
      columns_.set_described(*known.mapped(), std::move(now));
      STROM_CO_TRY(co_await follow_table(*known.mapped()));
    } else if (!make_room_for_table()) {
      ++surplus;
    } else {
      STROM_CO_TRY(add_table(std::move(now)));
    }
  }
  for (const auto& [name, table] : missing) {
    if (!STROM_CO_TRY(co_await must_drain(*table))) tables_.apply(*table, event::Missing{});
  }
  for (const Table& table : tables_) {
    if (table.listed() && !table.state.gone)
      std::ranges::copy(table.columns.warnings, std::back_inserter(warnings));
  }
  limit_table_warnings(warnings);
  LogRetention retention = STROM_CO_TRY(co_await tables_.ask(&Source::retention));
  retention_limit_ = retention.limit;
  std::ranges::move(warnings, std::back_inserter(retention.warnings));
  warn_of_limits(retention.warnings, surplus, tables_.excluded.columns());
  worker_.report().retained_bytes = retention.bytes;
  worker_.report().warnings = std::move(retention.warnings);
  co_return Status();
}

std::vector<model::SourceWarning> Catalog::skip_tables(std::vector<SourceTable>& described) const {
  std::set<SourceName> started;
  for (const Table& table : tables_) {
    if (table.listed() && table.state.has_started()) started.insert(table.state.name);
  }
  mark_work_tables(described, worker_.pipeline(), worker_.checkpoint().tables);
  std::vector<model::SourceWarning> warnings;
  for (SourceTable& table : described) {
    if (table.skipped.empty()) {
      std::ranges::copy(table.warnings, std::back_inserter(warnings));
    } else if (started.contains(table.name)) {
      table.problem = std::exchange(table.skipped, {});
    } else {
      warnings.push_back(skipped_warning(table));
    }
  }
  std::erase_if(described, [](const SourceTable& table) { return !table.skipped.empty(); });
  return warnings;
}

// A database that was recreated may have the old keys with other rows, which no count of keys would show. If
// only one table is left, its replacement is taken for an ordinary swap.
void Catalog::stop_if_all_are_lost(const std::vector<SourceTable>& described) {
  std::set<std::string_view> ids;
  for (const SourceTable& table : described) ids.insert(table.id);
  size_t lost = 0;
  for (const Table& table : tables_) {
    if (ids.contains(table.state.id)) return;
    if (table.state.needs_history() && !table.state.gone && !table.drains_to) ++lost;
  }
  if (lost < (described.empty() ? 1 : 2)) return;
  for (Table& table : tables_) {
    if (!table.listed() || !table.state.needs_history()) continue;
    tables_.apply(
        table,
        event::Broke{
            .reason =
                "the source has lost all its tables: each was dropped or renamed, or replaced by another",
            .remedy = fmt::format("if it is the right source, run `strom ingest resync {}`, which deletes "
                                  "the rows that it lacks",
                                  worker_.pipeline().name)});
  }
}

// At the limit, the pipeline forgets a table that the source no longer has. Its target stays.
bool Catalog::make_room_for_table() {
  if (std::cmp_less(std::ranges::count_if(tables_, &Table::listed), model::kMaxPipelineTables)) return true;
  const auto gone = std::ranges::find(tables_, Stage::kGone, &Table::stage);
  if (gone != tables_.end()) tables_.apply(*gone, event::Evicted{});
  return gone != tables_.end();
}

Status Catalog::add_table(SourceTable described) {
  const model::Pipeline& pipeline = worker_.pipeline();
  std::vector<model::PipelineTable> taken = worker_.checkpoint().tables;
  bool ambiguous = false;  // a dot in a name can give two tables the same text
  for (const Table& table : tables_) {
    if (!table.listed()) continue;
    taken.push_back({table.state.name.to_string(), table.state.target});
    ambiguous = ambiguous || taken.back().source == described.name.to_string();
  }
  const model::SourceUrl url = STROM_TRY(model::SourceUrl::parse(pipeline.from));
  const std::string target =
      ambiguous ? target_name(described.name.to_string(), taken) : target_name(described.name, url, taken);
  TableState state{.name = described.name, .target = target, .resync = pipeline.resync_revision(target)};
  // A verification that all other tables have finished does not concern this one.
  const int64_t request = worker_.verify_request(target).number;
  const auto has_answered = [request](const Table& table) {
    return table.state.answered_request() >= request;
  };
  if (request != 0 && std::ranges::any_of(tables_, has_answered) &&
      std::ranges::all_of(tables_,
                          [&](const Table& table) { return has_answered(table) || !table.active(); }))
    state.last_verify = {
        .time = model::Timestamp(worker_.wall_ms()), .request = request, .skipped = "it was added later"};
  columns_.set_described(tables_.add(state, state), std::move(described));
  tables_.agenda.starts = tables_.agenda.checkpoint = {};
  return {};
}

async::Task<Status> Catalog::follow_table(Table& table) {
  if (!table.state.needs_log()) co_return Status();
  const SourceTable& now = table.described;
  if (now.id != table.state.id) {
    tables_.doubt(table,
                  {Doubt::Kind::kSwapped, "the source table was replaced by another of the same name"});
  } else if (!now.published && worker_.rules().auto_repair) {
    tables_.doubt(table, {Doubt::Kind::kLogGap, "the source table had left the publication"});
  } else if (!now.published && !now.problem.empty()) {
    tables_.apply(table, event::Broke{now.problem + ". It has left the publication, so changes are missing"});
  }
  if (table.stopped() || !table.state.needs_log()) co_return Status();
  // It joins again when the problem is gone.
  if (table.stage == Stage::kBlocked && worker_.rules().auto_repair) co_return Status();
  if (!now.problem.empty() && !now.key.empty()) tables_.apply(table, event::Failed{now.problem});
  if (table.stopped() || !columns_.check_key(table)) co_return Status();
  if (now.marker != table.state.marker) {
    const Result<std::vector<Doubt>> doubts = co_await tables_.ask(&Source::verify, now, table.state.marker);
    if (!doubts.ok()) {
      if (doubts.code() != kTableBroken) co_return doubts.error();
      tables_.apply(table, event::Broke{doubts.error().message});
      co_return Status();
    }
    for (const Doubt& doubt : *doubts) tables_.doubt(table, doubt);
    table.state.marker = now.marker;
  }
  if (!table.state.needs_log() || table.state.held) co_return Status();
  co_return co_await columns_.follow(table);
}

async::Task<Result<bool>> Catalog::must_drain(Table& table) {
  const TableState& state = table.state;
  // Only the catalog can tell whether an excluded column was renamed.
  if (!table.drains_to && worker_.rules().auto_repair &&
      (table.stage == Stage::kJoining || table.following()) && state.columns.exclusions.empty()) {
    const LogPosition log_end = STROM_CO_TRY(co_await tables_.ask(&Source::current_position));
    tables_.apply(table, event::Drains{log_end});
  }
  co_return is_draining(table);
}

bool Catalog::is_draining(const Table& table) const {
  return table.drains_to && table.active() && table.state.needs_log() &&
         table.state.position < *table.drains_to && !tables_.has_reached(table, *table.drains_to);
}

async::Task<Status> Catalog::end_drains() {
  const auto has_drained = [this](const Table& table) { return table.drains_to && !is_draining(table); };
  if (std::ranges::any_of(tables_, has_drained)) STROM_CO_TRY(co_await read());
  co_return Status();
}

async::Task<Result<std::optional<CopyPage>>> Catalog::accept_page(Table& table, Result<CopyPage> page) {
  if (!page.ok() && page.code() != kTableBroken) co_return page.error();
  const bool may_leak =
      table.described.append_only ? !table.state.columns.exclusions.empty() : tables_.excluded.in_use();
  if (!page.ok() || (!page->rows.empty() && may_leak) ||
      std::ranges::any_of(page->rows, [](const SourceRow& row) { return !row.invalid.empty(); })) {
    // A column may have been widened since the catalog was read, or an excluded one may have taken its name.
    const SourceTable described = table.described;
    std::optional<SourceTable> now;
    if (page.ok()) now = STROM_CO_TRY(co_await tables_.ask(&Source::peek, described));
    if (!now || now->columns != table.columns.catalog.columns || now->marker != described.marker ||
        tables_.excluded.columns().of(*now).visible(*now).columns != described.columns)
      STROM_CO_TRY(co_await read());
    if (!table.active() || table.drains_to || table.state.phase == Phase::kNew ||
        table.described.columns != described.columns || table.described.marker != described.marker)
      co_return std::optional<CopyPage>();
  }
  if (!page.ok()) {
    tables_.apply(table, event::Broke{page.error().message});
    co_return std::optional<CopyPage>();
  }
  co_return std::optional(*std::move(page));
}

void Catalog::release_positions() {
  if (!retention_limit_) return;
  for (Table& table : tables_) {
    if (table.active() || !table.state.needs_log() ||
        tables_.reached < table.state.position + static_cast<LogPosition>(*retention_limit_ / 2))
      continue;
    log_warn("ingest", "released the position of a stopped table pipeline={} table={}",
             worker_.pipeline().name, table.state.target);
    tables_.apply(table, event::Interrupted{"the table released the source's log while it was stopped"});
  }
}

}  // namespace strom::ingest::database
