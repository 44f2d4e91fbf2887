#include "tests/sim/pipelines/database_workload.h"

#include "base/logging.h"

namespace strom::sim {

using ingest::Doubt;
using ingest::SourceEvent;
using ingest::SourceTable;

DatabaseWorkload::DatabaseWorkload(ModelDatabase& database) : database_(database), world_(database.world) {
  create("orders");
  if (world_.chance(0.7)) create("items");
  if (world_.chance(0.5)) create(kAppendOnlyTable);
}

ModelTable* DatabaseWorkload::pick() {
  const auto steps = static_cast<ptrdiff_t>(world_.random(0, database_.tables.size() - 1));
  auto& [name, table] = *std::next(database_.tables.begin(), steps);
  return pasts_[name].wiped ? nullptr : &table;
}

int64_t DatabaseWorkload::random_key(bool may_be_anchor) {
  const auto key = static_cast<int64_t>(world_.random(0, 39));
  return may_be_anchor && key % 8 == 0 ? kFirstAnchor + (key / 8) : key;
}

format::RowValue DatabaseWorkload::new_row(const ModelTable& table, int64_t key) {
  const int64_t version = next_value_++;
  pasts_[table.definition->name.table].versions.emplace(key, version);
  format::RowValue row{{key}};
  for (const ingest::SourceColumn& column : std::span(table.definition->columns).subspan(1)) {
    const bool is_int = column.type == model::DataType::integer();
    row.fields.push_back(is_int ? format::Value(static_cast<int32_t>(version)) : format::Value(version));
  }
  return row;
}

void DatabaseWorkload::insert_anchors(ModelTable& table) {
  std::vector<SourceEvent> events;
  for (int64_t i = 0; i < 5; ++i) {
    const int64_t key = table.definition->append_only ? next_value_ : kFirstAnchor + i;
    events.push_back({.kind = SourceEvent::Kind::kUpsert, .row = {new_row(table, key)}});
  }
  database_.write(table, std::move(events), true);
}

void DatabaseWorkload::create(const std::string& name) {
  ModelTable& table = database_.create(name, name == kAppendOnlyTable);
  if (!database_.is_postgres()) database_.log_doubt(table, {Doubt::Kind::kSwapped, "it was created"});
  insert_anchors(table);
  for (uint64_t writes = world_.random(0, 40); writes > 0; --writes) write_rows();
}

void DatabaseWorkload::write_rows() {
  ModelTable* table = pick();
  // A commit that is not visible yet tends to stay so, as one that waits for a synchronous replica does.
  if (table == nullptr || (table->visible_rows && world_.chance(0.9))) return;
  std::vector<SourceEvent> events;
  std::set<int64_t> keys;
  for (uint64_t changes = world_.random(1, 4); changes > 0; --changes) {
    const int64_t key = table->definition->append_only ? next_value_ : random_key(true);
    if (!keys.insert(key).second) continue;
    SourceEvent event{.kind = SourceEvent::Kind::kUpsert, .row = {new_row(*table, key)}};
    const auto old = table->rows.find(key);
    const int64_t other = random_key(false);
    if (old != table->rows.end() && key < kFirstAnchor && world_.chance(0.4)) {
      event.kind = SourceEvent::Kind::kDelete;
    } else if (old != table->rows.end() && old->second.fields.size() > 2 && world_.chance(0.3)) {
      event.row.values.fields[2] = old->second.fields[2];
      event.row.unchanged = {2};
    } else if (old == table->rows.end() && !table->definition->append_only && table->rows.contains(other) &&
               keys.insert(other).second) {
      event.before = {table->rows.at(other)};
    }
    events.push_back(std::move(event));
  }
  database_.write(*table, std::move(events), world_.chance(0.85));
}

void DatabaseWorkload::change_unlogged(ModelTable& table) {
  const bool appends = table.definition->append_only;
  const bool cascades = !appends && !database_.is_postgres() && world_.chance(0.3);
  for (uint64_t changes = world_.random(0, 5); changes > 0; --changes) {
    const int64_t key = appends ? next_value_ : random_key(false);
    if (cascades || (!appends && world_.chance(0.4))) {
      table.rows.erase(key);
    } else {
      table.rows[key] = new_row(table, key);
    }
  }
  database_.reveal(table,
                   {cascades ? Doubt::Kind::kCascade : Doubt::Kind::kUnlogged, "rows were not logged"});
}

void DatabaseWorkload::alter_columns(ModelTable& table) {
  SourceTable altered = *table.definition;
  const size_t chosen = world_.random(2, altered.columns.size());
  const std::string name = fmt::format("c{}", next_column_);
  std::optional<Doubt> doubt = Doubt{.reason = "the columns were changed"};
  std::vector<ingest::ColumnRename> renames;
  if (chosen == altered.columns.size() || altered.append_only) {
    const bool fills = !altered.append_only && world_.chance(0.5);
    altered.columns.push_back(
        {name, model::DataType::integer(), fills, database_.is_postgres() ? next_column_ : 0});
    for (auto& [key, row] : table.rows)
      row.fields.push_back(fills ? format::Value(int32_t{7}) : format::Value());
    if (!fills || database_.is_postgres()) doubt.reset();
  } else if (world_.chance(0.3)) {
    altered.columns.erase(altered.columns.begin() + static_cast<ptrdiff_t>(chosen));
    for (auto& [key, row] : table.rows) row.fields.erase(row.fields.begin() + static_cast<ptrdiff_t>(chosen));
  } else if (world_.chance(0.5)) {
    renames.push_back({std::exchange(altered.columns[chosen].name, name), name});
  } else {
    altered.columns[chosen].type = model::DataType::big_int();
    for (auto& [key, row] : table.rows) {
      if (row.fields[chosen].is<int32_t>()) row.fields[chosen] = int64_t{row.fields[chosen].get<int32_t>()};
    }
  }
  ++next_column_;
  table.visible_rows.reset();
  table.definition = std::make_shared<const SourceTable>(std::move(altered));
  database_.end += 2;
  if (doubt) database_.reveal(table, *std::move(doubt), std::move(renames));
}

void DatabaseWorkload::swap(ModelTable& table) {
  SourceTable successor = *table.definition;
  if (database_.is_postgres()) successor.id = std::to_string(database_.next_id++);
  table = {std::make_shared<const SourceTable>(std::move(successor)), table.rows};
  table.rows.erase(random_key(false));
  const int64_t key = random_key(true);
  table.rows[key] = new_row(table, key);
  database_.end += 2;
  if (!database_.is_postgres()) database_.log_doubt(table, {Doubt::Kind::kSwapped, "it was renamed"});
  ++replaced_tables_;
}

void DatabaseWorkload::truncate(ModelTable& table) {
  pasts_[table.definition->name.table].lost_anchors = true;
  table.rows.clear();
  database_.log_doubt(table, {Doubt::Kind::kTruncated, "the source table was truncated"});
  insert_anchors(table);
}

void DatabaseWorkload::change_table() {
  ModelTable* table = pick();
  if (table == nullptr) return;
  const std::string name = table->definition->name.table;
  const uint64_t kind = world_.random(0, table->definition->append_only ? 6 : 9);
  log_info("source", "changing table={} kind={} position={}", name, kind, database_.end);
  if (kind < 3) return change_unlogged(*table);
  if (kind < 6) return alter_columns(*table);
  if (kind == 6) return truncate(*table);
  if (kind == 7) return swap(*table);
  if (kind == 8 && name != "orders") {
    if (!database_.is_postgres()) database_.log_doubt(*table, {Doubt::Kind::kSwapped, "it was dropped"});
    database_.tables.erase(name);
    pasts_[name].dropped = true;
    ++replaced_tables_;
    return;
  }
  const std::string added = world_.chance(0.5) ? "items" : "users";
  if (!database_.tables.contains(added)) create(added);
}

void DatabaseWorkload::disturb_server() {
  ++database_.restarts;
  for (auto& [name, table] : database_.tables) table.visible_rows.reset();
  const uint64_t kind = world_.random(0, 5);
  log_info("source", "restarting kind={} position={}", kind, database_.end);
  database_.is_down = kind == 0;
  if (kind == 1) {
    database_.lose_log();
    ++lost_logs_;
  }
  if (kind >= 4 && !database_.is_postgres()) ++database_.server;
}

void DatabaseWorkload::wipe(Doubt::Kind reported) {
  ModelTable& table = database_.tables.at("orders");
  table.rows.clear();
  pasts_["orders"].wiped = true;
  database_.reveal(table, {reported, "rows were not logged"});
}

void DatabaseWorkload::refill() {
  for (auto& [name, past] : pasts_) {
    if (!std::exchange(past.wiped, false)) continue;
    past.lost_anchors = true;
    insert_anchors(database_.tables.at(name));
  }
}

void DatabaseWorkload::settle() {
  database_.is_down = false;
  for (auto& [name, table] : database_.tables) table.visible_rows.reset();
}

}  // namespace strom::sim
