#include "ingest/target_indexes.h"

#include <algorithm>

#include "base/contains.h"
#include "base/logging.h"
#include "client/admin.h"
#include "ingest/names.h"
#include "model/names.h"

namespace strom::ingest {

namespace {

// Returns the column that has replaced this one, or null.
const model::Column* replacing_column(const model::Column& column, const model::Schema& schema,
                                      const std::vector<int32_t>& in_use) {
  const std::string name = name_before_aside(column.name);
  if (name == column.name || strom::contains(in_use, column.id)) return nullptr;
  const auto found = std::ranges::find_if(
      schema.columns(), [&](const model::Column& other) { return equal_ignoring_case(other.name, name); });
  return found != schema.columns().end() ? &*found : nullptr;
}

void warn_of_index_change(const Worker& worker, const model::TableInfo& table,
                          const client::PropertyChange& change, std::string_view reason) {
  log_warn("ingest", "{} secondary index pipeline={} table={} index={} reason={}",
           change.value ? "rebuilding" : "dropped", worker.pipeline().name, table.path,
           model::index_name_in(change.key), reason);
}

std::vector<client::PropertyChange> moved_indexes(const model::TableInfo& table,
                                                  const std::vector<int32_t>& in_use) {
  std::vector<client::PropertyChange> changes;
  for (const model::TableIndex& index : model::table_indexes(table)) {
    std::vector<std::string> names;
    bool fits = true;
    for (const model::Column& column : index.columns) {
      const model::Column* successor = replacing_column(column, table.schema, in_use);
      const model::Column& now = successor != nullptr ? *successor : column;
      fits = fits && model::is_indexable(now.type);
      if (!model::contains(names, now.name)) names.push_back(now.name);
    }
    if (names == index.column_names()) continue;
    changes.push_back({index.key(), fits ? std::optional(model::print_index_columns(names)) : std::nullopt});
  }
  return changes;
}

}  // namespace

void keep_fitting_indexes(model::TableDescriptor& table) {
  for (const auto& [key, value] : model::Properties(table.properties)) {
    if (model::is_index_key(key) && !model::check_indexes({{key, value}}, table.schema).ok())
      table.properties.erase(key);
  }
}

async::Task<Result<bool>> drop_indexes_on(Worker& worker, model::TableInfo table,
                                          std::vector<std::string> columns) {
  std::vector<client::PropertyChange> changes;
  for (const model::TableIndex& index : model::table_indexes(table)) {
    const auto is_dropped = [&](const model::Column& column) {
      return model::contains(columns, column.name);
    };
    if (std::ranges::any_of(index.columns, is_dropped)) changes.push_back({index.key(), std::nullopt});
  }
  if (changes.empty()) co_return false;
  client::Admin admin = worker.admin();
  STROM_CO_TRY(co_await admin.alter_table(table.path, changes, worker.deadline()));
  for (const client::PropertyChange& change : changes)
    warn_of_index_change(worker, table, change, "one of its columns is dropped");
  co_return true;
}

async::Task<void> move_indexes_to_successors(Worker& worker, model::TableInfo table,
                                             std::vector<int32_t> in_use) {
  const auto is_replaced = [&](const model::Column& column) {
    return replacing_column(column, table.schema, in_use) != nullptr;
  };
  if (!table.has_primary_key() || std::ranges::none_of(table.schema.columns(), is_replaced)) co_return;
  // A writer does not learn of new indexes.
  client::Admin admin = worker.admin();
  const Result<model::TableInfo> now = co_await admin.table(table.path, worker.deadline());
  if (now.ok() && now->table_id != table.table_id) co_return;
  std::vector<client::PropertyChange> changes;
  Status moved = now.ok() ? Status() : Status(now.error());
  if (moved.ok()) changes = moved_indexes(*now, in_use);
  if (!changes.empty()) moved = co_await admin.alter_table(table.path, changes, worker.deadline());
  if (!moved.ok()) {
    log_warn("ingest", "failed to update secondary indexes pipeline={} table={} reason={}",
             worker.pipeline().name, table.path, moved.error().message);
    co_return;
  }
  for (const client::PropertyChange& change : changes) {
    warn_of_index_change(worker, table, change,
                         change.value ? "one of its columns has changed its type"
                                      : "one of its columns now has a type that cannot be indexed");
  }
}

}  // namespace strom::ingest
