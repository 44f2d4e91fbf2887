// The driver's reading of the catalog: new, skipped, changed, replaced and dropped tables.
#include <set>

#include "base/logging.h"
#include "ingest/database/check.h"
#include "ingest/database/driver.h"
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

std::set<std::string> streamed_ids(const auto& tables) {
  std::set<std::string> ids;
  for (const auto& table : tables) {
    if (table.active() && table.state.phase == Phase::kCopied && !table.state.held)
      ids.insert(table.state.id);
  }
  return ids;
}

}  // namespace

async::Task<Status> Driver::read_catalog() {
  STROM_CO_TRY(co_await ask(&Source::unblock_writes));
  excluded_.columns().set_streamed(streamed_ids(tables_));
  std::vector<SourceTable> described = STROM_CO_TRY(co_await ask(&Source::describe));
  std::vector<model::SourceWarning> warnings = skip_tables(described);
  stop_if_all_are_lost(described);
  std::map<SourceName, Table*> missing;
  for (Table& table : tables_) missing[table.state.name] = &table;
  size_t surplus = 0;
  for (SourceTable& now : described) {
    const auto known = missing.extract(now.name);
    if (known && (known.mapped()->listed || known.mapped()->stopped())) {
      if (now.id != known.mapped()->state.id && STROM_CO_TRY(co_await must_drain(*known.mapped()))) continue;
      forget_drain(*known.mapped());
      set_described(*known.mapped(), std::move(now));
      STROM_CO_TRY(co_await follow_catalog(*known.mapped()));
    } else if (!make_room_for_table()) {
      ++surplus;
    } else {
      STROM_CO_TRY(add_table(std::move(now)));
    }
  }
  for (const auto& [name, table] : missing) {
    if (!STROM_CO_TRY(co_await must_drain(*table))) lose_table(*table);
  }
  for (const Table& table : tables_) {
    if (table.listed && !table.state.gone)
      std::ranges::copy(table.columns.warnings, std::back_inserter(warnings));
  }
  limit_table_warnings(warnings);
  LogRetention retention = STROM_CO_TRY(co_await ask(&Source::retention));
  retention_limit_ = retention.limit;
  std::ranges::move(warnings, std::back_inserter(retention.warnings));
  warn_of_limits(retention.warnings, surplus, excluded_.columns());
  worker_.report().retained_bytes = retention.bytes;
  worker_.report().warnings = std::move(retention.warnings);
  co_return Status();
}

std::vector<model::SourceWarning> Driver::skip_tables(std::vector<SourceTable>& described) const {
  std::set<SourceName> started;
  for (const Table& table : tables_) {
    if (table.listed && table.state.has_started()) started.insert(table.state.name);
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
void Driver::stop_if_all_are_lost(const std::vector<SourceTable>& described) {
  std::set<std::string_view> ids;
  for (const SourceTable& table : described) ids.insert(table.id);
  size_t lost = 0;
  for (const Table& table : tables_) {
    if (ids.contains(table.state.id)) return;
    if (table.state.needs_history() && !table.state.gone && !table.drains_to) ++lost;
  }
  if (lost < (described.empty() ? 1 : 2)) return;
  for (Table& table : tables_) {
    if (!table.listed || !table.state.needs_history()) continue;
    const std::string error = fmt::format(
        "the source has lost all its tables: each was dropped or renamed, or replaced by another; if it is "
        "the right source, run `strom ingest resync {}`, which deletes the rows that it lacks",
        worker_.pipeline().name);
    stop_until_resume(table, error);
    table.state.broken = error;
    next_checkpoint_ = {};
  }
}

void Driver::lose_table(Table& table) {
  forget_drain(table);
  TableState& state = table.state;
  if (state.needs_history() && !state.gone) {
    if (!worker_.rules().auto_repair)
      return stop_until_resync(table, "the source table was dropped or renamed");
    log_warn("ingest", "source table is gone, keeping its target pipeline={} table={}",
             worker_.pipeline().name, state.target);
    state.rejoins = true;
    interrupt(table, {Doubt::Kind::kSwapped, "the source table was dropped and created again"});
    state.gone = true;
    table.error.clear();
    table.described.problem.clear();
  }
  if (state.has_started()) return;
  table.listed = false;
  table.error.clear();
  state.broken.clear();
  state.other_reader = false;
}

// At the limit, the pipeline forgets a table that the source no longer has. Its target stays.
bool Driver::make_room_for_table() {
  if (std::cmp_less(std::ranges::count(tables_, true, &Table::listed), model::kMaxPipelineTables))
    return true;
  const auto gone = std::ranges::find_if(
      tables_, [](const Table& table) { return table.listed && table.state.gone && !table.stopped(); });
  if (gone != tables_.end()) gone->listed = false;
  return gone != tables_.end();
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
  set_described(tables_.emplace_back(worker_, state), std::move(described));
  next_start_ = next_checkpoint_ = {};
  return {};
}

async::Task<Status> Driver::follow_catalog(Table& table) {
  table.state.gone = false;
  if (!table.state.needs_log()) co_return Status();
  const SourceTable& now = table.described;
  if (now.id != table.state.id) {
    raise_doubt(table, {Doubt::Kind::kSwapped, "the source table was replaced by another of the same name"});
  } else if (!now.published && worker_.rules().auto_repair) {
    raise_doubt(table, {Doubt::Kind::kLogGap, "the source table had left the publication"});
  } else if (!now.published && !now.problem.empty()) {
    stop_until_resync(table, now.problem + ". It has left the publication, so changes are missing");
  }
  if (table.stopped() || !table.state.needs_log()) co_return Status();
  if (!now.problem.empty() && worker_.rules().auto_repair) {
    // It joins again when the problem is gone.
    leave_stream(table);
    if (table.pass) table.pass->ended = true;
    co_return Status();
  }
  if (!now.problem.empty() && !now.key.empty()) stop_until_resume(table, now.problem);
  if (table.stopped() || !check_key(table)) co_return Status();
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
  if (!table.state.needs_log() || table.state.held) co_return Status();
  co_return co_await follow_columns(table);
}

bool Driver::check_key(Table& table) {
  const Status same =
      (worker_.rules().auto_repair ? check_same_key : check_key_fits)(table.mirror.schema(), table.described);
  if (!same.ok())
    stop_until_resync(
        table, fmt::format("{}; {}", same.error().message, replacement_steps(table.mirror.writer().table())));
  return same.ok();
}

}  // namespace strom::ingest::database
