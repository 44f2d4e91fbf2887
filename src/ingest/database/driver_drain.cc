// The last changes of a table that was dropped, renamed or replaced.
//
// The catalog is ahead of the stream, by days after a pause. Such a table therefore drains: it keeps
// following up to the position at which the catalog was read, and only then counts as gone or swapped. The
// source cannot describe or repair it any more, so the drain ends early at a change that would need either.
#include "ingest/database/driver.h"

namespace strom::ingest::database {

async::Task<Result<bool>> Driver::must_drain(Table& table) {
  const TableState& state = table.state;
  // Only the catalog can tell whether an excluded column was renamed.
  if (!table.drains_to && worker_.rules().auto_repair && table.active() && state.phase == Phase::kCopied &&
      !state.held && state.columns.exclusions.empty()) {
    table.drains_to = STROM_CO_TRY(co_await ask(&Source::current_position));
    if (table.pass) table.pass->ended = true;
    table.mirror.rewind();
  }
  co_return is_draining(table);
}

bool Driver::is_draining(const Table& table) const {
  return table.drains_to && table.active() && table.state.needs_log() &&
         table.state.position < *table.drains_to && !has_reached(table, *table.drains_to);
}

void Driver::adopt_while_draining(Table& table, std::shared_ptr<const SourceTable> definition) {
  const ColumnState& columns = table.state.columns;
  std::vector<ColumnRoute> routes =
      columns.links.routes(*definition, *definition, table.mirror.schema(), worker_.rules());
  const bool fits =
      definition->name == table.state.name && columns.exclusions.empty() &&
      std::ranges::all_of(routes, [](const ColumnRoute& route) { return route.target.has_value(); });
  if (!fits || !table.mirror.adopt(std::move(definition), std::move(routes)).ok()) cut_drain_short(table);
}

void Driver::cut_drain_short(Table& table) const {
  leave_stream(table);
  table.drains_to = 0;
}

void Driver::forget_drain(Table& table) {
  if (!std::exchange(table.drains_to, std::nullopt)) return;
  table.error.clear();  // A bad value of the old table must not stop its successor.
  table.mirror.rewind();
}

async::Task<Status> Driver::end_drains() {
  const auto has_drained = [this](const Table& table) { return table.drains_to && !is_draining(table); };
  if (std::ranges::any_of(tables_, has_drained)) STROM_CO_TRY(co_await read_catalog());
  co_return Status();
}

}  // namespace strom::ingest::database
