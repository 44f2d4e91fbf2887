#include "tests/sim/pipelines/model_database.h"

#include <fmt/ranges.h>

#include "base/logging.h"

namespace strom::sim {

using ingest::SourceEvent;

ModelTable* ModelDatabase::find(const std::string& id) {
  const auto found =
      std::ranges::find_if(tables, [&](const auto& entry) { return entry.second.definition->id == id; });
  return found == tables.end() ? nullptr : &found->second;
}

ModelTable& ModelDatabase::create(const std::string& name, bool append_only) {
  ingest::SourceTable table{.name = {is_postgres() ? "public" : "shop", name},
                            .id = is_postgres() ? std::to_string(next_id++) : name};
  table.columns = {{.name = "id", .type = model::DataType::big_int(), .id = is_postgres() ? 1 : 0},
                   {.name = "v", .type = model::DataType::big_int(), .id = is_postgres() ? 2 : 0}};
  table.append_only = append_only;
  if (append_only) {
    table.key_origin = ingest::KeyOrigin::kNone;
  } else {
    table.key = {0};
  }
  return tables[name] = {std::make_shared<const ingest::SourceTable>(std::move(table))};
}

void ModelDatabase::write(ModelTable& table, std::vector<SourceEvent> events, bool visible) {
  table.visible_rows = visible ? std::nullopt : std::optional(table.rows);
  std::vector<int64_t> keys;
  for (SourceEvent& event : events) {
    event.table = table.definition;
    if (event.before) table.rows.erase(event.before->values.fields[0].get<int64_t>());
    const int64_t key = event.row.values.fields[0].get<int64_t>();
    keys.push_back(key);
    if (event.kind == SourceEvent::Kind::kDelete) {
      table.rows.erase(key);
    } else {
      table.rows[key] = event.row.values;
    }
    for (const size_t column : event.row.unchanged) event.row.values.fields[column] = {};
  }
  log_info("source", "commit table={} position={} keys={} visible={}", table.definition->name.table, end,
           fmt::join(keys, ","), visible);
  log.push_back({table.last_commit = end, std::move(events)});
  end += 2;
}

void ModelDatabase::log_doubt(ModelTable& table, ingest::Doubt doubt,
                              std::vector<ingest::ColumnRename> renames) {
  table.visible_rows.reset();
  log_info("source", "logged doubt table={} position={} reason={}", table.definition->name.table, end,
           doubt.reason);
  log.push_back({end,
                 {{.kind = SourceEvent::Kind::kDoubt,
                   .table = table.definition,
                   .reason = std::move(doubt.reason),
                   .doubt = doubt.kind,
                   .renames = std::move(renames)}}});
  end += 2;
}

void ModelDatabase::reveal(ModelTable& table, ingest::Doubt doubt,
                           std::vector<ingest::ColumnRename> renames) {
  if (!is_postgres()) return log_doubt(table, std::move(doubt), std::move(renames));
  table.visible_rows.reset();
  log_info("source", "catalog doubt table={} position={} reason={}", table.definition->name.table, end,
           doubt.reason);
  table.footprint.push_back(std::move(doubt));
  end += 2;
}

void ModelDatabase::lose_log() {
  end += 2;
  retained_from = end;
  slot_is_invalid = is_postgres();
  ++restarts;
}

}  // namespace strom::sim
