// The driver's work on columns: keeping those of a target in step with the catalog and the log.
//
// The catalog decides a target's columns, and is read again whenever the log shows an unexpected definition.
// The log may then replay older definitions, until it reaches the position at which the columns settle. What
// those cannot write is left to a repair, which starts after that position.
#include "ingest/database/column_check.h"
#include "ingest/database/conversion.h"
#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

// Withholds the columns of a logged definition that may be excluded ones. Returns why its rows need a repair,
// or an empty string.
std::string guard_routes(std::vector<ColumnRoute>& routes, const SourceTable& logged,
                         const SourceTable& catalog, const Exclusions& exclusions,
                         const model::Schema& schema) {
  std::string doubt;
  for (size_t i = 0; i < routes.size(); ++i) {
    ColumnRoute& route = routes[i];
    const model::Column* target = route.target ? &schema.columns()[*route.target] : nullptr;
    if (target != nullptr && std::ranges::count(schema.primary_key(), target->name) > 0) continue;
    const SourceColumn& column = logged.columns[i];
    route.withheld = target != nullptr && exclusions.hides(logged, i, catalog);
    // No repair follows a widening, so a bad value such as NaN must not be left to one.
    if (target != nullptr && is_exact_number(column.type) && holds_all(column.type, target->type))
      route.outdated = false;
    const bool complete = target == nullptr
                              ? exclusions.find(column.name) != nullptr || !exclusions.unmatched.empty()
                              : !route.withheld && (!route.outdated || holds_all(column.type, target->type));
    if (!complete) doubt = fmt::format("the source's log has an earlier form of column '{}'", column.name);
  }
  return doubt;
}

}  // namespace

async::Task<Status> Driver::erase_excluded(Table& table) {
  const model::PipelineRules& rules = worker_.rules();
  TableState& state = table.state;
  const auto applies = [&](const model::TableRule& rule) {
    return rule.limits_columns() && rule.matches(in_rules(state.name));
  };
  // A target that this pipeline has never written may be someone else's.
  if (state.count.value == 0 || std::ranges::none_of(rules.rules, applies)) co_return Status();
  std::optional<model::TableInfo> target = STROM_CO_TRY(co_await find_target(worker_, state.target));
  if (!target) co_return Status();
  ColumnLinks& links = state.columns.links;
  if (links.bind(*target, false) && state.needs_log())
    raise_doubt(table, {.reason = "a column of the target was dropped"});
  Exclusions& exclusions = state.columns.exclusions;
  if (exclusions.recall({state.name, links.table_id, links.source_columns(target->schema)}, rules))
    excluded_.columns().learn(state.name, state.id, exclusions);
  if (!may_change_layout(*target) || links.next_erasure(state.name, target->schema, rules).empty())
    co_return Status();
  STROM_CO_TRY(co_await checkpoint());
  for (model::ColumnChanges changes;
       !(changes = links.next_erasure(state.name, target->schema, rules)).empty();) {
    Result<model::TableInfo> altered = co_await alter_target(worker_, *target, changes);
    if (altered.code() == ErrorCode::kInvalidAlterTable) break;  // A repair nulls the column instead.
    if (!altered.ok()) co_return absorb(table, altered.error());
    target = *std::move(altered);
    links.bind(*target, false);
  }
  if (!table.mirror.is_open()) co_return Status();
  co_return absorb(table,
                   co_await table.mirror.writer().refresh_schema(target->schema_id, worker_.deadline()));
}

void Driver::set_described(Table& table, SourceTable described) {
  Exclusions& exclusions = table.state.columns.exclusions;
  if (exclusions.follow(described, worker_.rules(), excluded_.columns().of(described)) &&
      table.state.needs_log())
    raise_doubt(table, {.reason = "a column is no longer excluded"});
  SourceTable catalog{described.name, described.id, described.columns, described.key};
  described = exclusions.visible(std::move(described));
  if (catalog.id != table.columns.catalog.id || catalog.columns != table.columns.catalog.columns ||
      described.columns != table.described.columns) {
    table.columns = {.catalog = std::move(catalog)};
    table.mirror.rewind();
  }
  table.columns.warnings =
      column_warnings(table.columns.catalog, exclusions, worker_.rules(), worker_.pipeline().name);
  table.described = std::move(described);
}

async::Task<Status> Driver::start_columns(Table& table) {
  ColumnState& columns = table.state.columns;
  const model::TableInfo& target = table.mirror.writer().table();
  const AlterOptions options{.widens = may_change_layout(target),
                             .drops_leftovers = may_change_layout(target)};
  columns.links.bind(target, table.state.count.value == 0);
  columns.links.match(table.described, target.schema, worker_.rules(), options);
  const Status altered = co_await table.mirror.follow(columns.links, table.described, options);
  if (altered.ok()) columns.settle(table.columns.catalog);
  co_return altered;
}

async::Task<Status> Driver::follow_columns(Table& table) {
  if (const Status fits = check_key_fits(table.mirror.schema(), table.described); !fits.ok()) {
    table.columns.warnings.push_back(
        {.code = "narrow_key",
         .message = fmt::format("table {} will stop at the first key that does not fit: {}",
                                table.state.target, fits.error().message),
         .remedy = fmt::format("to replace the target, {}, then run {}",
                               replacement_steps(table.mirror.writer().table()),
                               resync_command(worker_.pipeline(), table.state.target))});
  }
  if (std::exchange(table.columns.followed, true)) co_return Status();
  ColumnState& columns = table.state.columns;
  if (columns.links.bind(table.mirror.writer().table(), false))
    raise_doubt(table, {.reason = "a column of the target was dropped"});
  table.columns.awaits_renames = worker_.rules().auto_repair && table.state.phase == Phase::kCopied &&
                                 columns.links.needs_renames(table.described, table.mirror.schema());
  if (!table.columns.awaits_renames) STROM_CO_TRY(co_await alter_columns(table));
  ColumnState settled = columns;
  settled.settle(table.columns.catalog);
  if (table.columns.awaits_renames || settled != columns)
    table.columns.settles_at = STROM_CO_TRY(co_await ask(&Source::current_position));
  co_return Status();
}

async::Task<Status> Driver::alter_columns(Table& table) {
  table.columns.awaits_renames = false;
  table.mirror.rewind();
  const model::PipelineRules& rules = worker_.rules();
  AlterOptions options{.widens = may_change_layout(table.mirror.writer().table())};
  while (table.mirror.is_open() && !table.stopped()) {
    ColumnLinks links = table.state.columns.links;
    const ColumnFindings findings = links.match(table.described, table.mirror.schema(), rules, options);
    if (!findings.conflict.empty() && !rules.auto_repair) {
      stop_until_resync(table, findings.conflict);
      break;
    }
    table.state.columns.links = std::move(links);
    if (!findings.doubt.empty()) {
      raise_doubt(table, {.reason = findings.doubt});
      STROM_CO_TRY(co_await checkpoint());
      if (!table.mirror.is_open() || table.stopped()) break;
    }
    const Status altered = co_await table.mirror.follow(table.state.columns.links, table.described, options);
    // A reader's snapshot lease forbids a widening, but not a successor.
    if (altered.code() != ErrorCode::kInvalidAlterTable || !rules.auto_repair || !options.widens)
      co_return absorb(table, altered);
    options.widens = false;
  }
  co_return Status();
}

async::Task<Status> Driver::settle_columns() {
  for (Table& table : tables_) {
    if (!table.following || !table.columns.settles_at || reached_ < *table.columns.settles_at) continue;
    table.columns.settles_at.reset();
    if (table.columns.awaits_renames) STROM_CO_TRY(co_await alter_columns(table));
    table.state.columns.settle(table.columns.catalog);
    table.mirror.rewind();
  }
  co_return Status();
}

async::Task<Status> Driver::refresh_catalog() {
  if (std::exchange(catalog_is_fresh_, true)) co_return Status();
  STROM_CO_TRY(co_await ask(&Source::await_visible));
  co_return co_await read_catalog();
}

async::Task<Status> Driver::follow_renames(const SourceEvent& event) {
  STROM_CO_TRY(co_await refresh_catalog());
  if (Table* table = table_of(event); table != nullptr && table->columns.awaits_renames) {
    table->state.columns.links.rename(event.renames, table->mirror.schema());
    table->mirror.rewind();
  }
  co_return Status();
}

// Afterwards the mirror has adopted the definition, or the table has left the stream.
async::Task<Status> Driver::adopt(Table& table, std::shared_ptr<const SourceTable> definition) {
  const SourceTable& catalog = table.columns.catalog;
  ColumnState& columns = table.state.columns;
  // Even with the same names, an excluded column may have taken the place of another.
  if (!table.drains_to && (!same_columns(*definition, catalog) || !columns.exclusions.empty() ||
                           excluded_.columns().may_hide(table.state.name)))
    STROM_CO_TRY(co_await refresh_catalog());
  if (table.drains_to) {
    adopt_while_draining(table, std::move(definition));
    co_return Status();
  }
  if (columns.exclusions.notice(*definition, catalog, worker_.rules())) {
    excluded_.columns().learn(catalog.name, catalog.id, columns.exclusions);
    STROM_CO_TRY(co_await read_catalog());
  }
  if (table.following && table.columns.awaits_renames && same_columns(*definition, catalog))
    STROM_CO_TRY(co_await alter_columns(table));
  if (!table.following) co_return Status();
  const model::Schema& schema = table.mirror.schema();
  std::vector<ColumnRoute> routes = columns.links.routes(*definition, catalog, schema, worker_.rules());
  const std::string doubt = guard_routes(routes, *definition, catalog, columns.exclusions, schema);
  if (!doubt.empty()) raise_doubt(table, {.reason = doubt});
  if (!table.following) co_return Status();
  if (const Status adopted = table.mirror.adopt(definition, std::move(routes)); !adopted.ok())
    stop_until_resync(table, adopted.error().message);
  co_return Status();
}

}  // namespace strom::ingest::database
