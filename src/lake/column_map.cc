#include "lake/column_map.h"

#include <algorithm>
#include <set>

#include "json/json.h"

namespace strom::lake {

namespace {

std::optional<int32_t> column_map_id(const nlohmann::json& json) {
  if (!json.is_number_unsigned() || json.get<uint64_t>() > INT32_MAX) return std::nullopt;
  return json.get<int32_t>();
}

bool read_field_pairs(const nlohmann::json& pairs, std::map<int32_t, int32_t>& fields,
                      std::set<int32_t>& used) {
  for (const nlohmann::json& pair : pairs) {
    if (!pair.is_array() || pair.size() != 2) return false;
    const auto column = column_map_id(pair[0]);
    const auto field = column_map_id(pair[1]);
    if (!column || !field || !used.insert(*field).second || !fields.emplace(*column, *field).second)
      return false;
  }
  return true;
}

std::optional<std::vector<int32_t>> column_map_ids(const nlohmann::json& array) {
  if (!array.is_array() && !array.is_null()) return std::nullopt;
  std::vector<int32_t> ids;
  for (const nlohmann::json& item : array) {
    const auto id = column_map_id(item);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

std::optional<ColumnMap> column_map_of(nlohmann::json json) {
  if (!json.is_object() || !json["table"].is_string() || !json["fields"].is_array()) return std::nullopt;
  const auto schema = column_map_id(json["schema"]);
  const auto highest = column_map_id(json["highest"]);
  const auto widened = column_map_ids(json["widened"]);
  if (!schema || !highest || !widened) return std::nullopt;
  ColumnMap map{json["table"].get<std::string>(), model::SchemaId(*schema), *highest};
  map.widened.insert(widened->begin(), widened->end());
  std::set<int32_t> used;
  if (!read_field_pairs(json["fields"], map.fields, used) ||
      !read_field_pairs(json["dropped"], map.dropped, used))
    return std::nullopt;
  for (const nlohmann::json& pair : json["nested"]) {
    if (!pair.is_array() || pair.size() != 2) return std::nullopt;
    const auto column = column_map_id(pair[0]);
    auto ids = column_map_ids(pair[1]);
    if (!column || !ids || !map.nested.emplace(*column, *std::move(ids)).second) return std::nullopt;
  }
  return map;
}

std::string repair_remedy(std::string_view table) {
  return fmt::format("run `strom lake repair {}`", table.empty() ? "TABLE" : table);
}

}  // namespace

std::string table_identity(model::TableId id, model::Timestamp created) {
  return fmt::format("{}@{}", id.value, created.value);
}

Result<ColumnMap> ColumnMap::parse(std::string_view text) {
  auto json = json::parse(text);
  if (auto map = json.ok() ? column_map_of(*std::move(json)) : std::nullopt) return *std::move(map);
  return make_error(ErrorCode::kCorruptRecord, "the lake table's property {} is malformed; {}",
                    kColumnMapProperty, repair_remedy(""));
}

std::string ColumnMap::to_text() const {
  nlohmann::json json = {
      {"table", table}, {"schema", schema_id.value}, {"highest", highest_column_id}, {"fields", fields}};
  if (!nested.empty()) json["nested"] = nested;
  if (!dropped.empty()) json["dropped"] = dropped;
  if (!widened.empty()) json["widened"] = widened;
  return json::print(json);
}

const LakeColumns::Field* LakeColumns::find(int32_t id) const { return find_field(fields, id); }

const LakeColumns::Field* LakeColumns::find_unmapped(const ColumnMap& map, std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &Field::name);
  if (found == fields.end()) return nullptr;
  const auto holds_it = [&](const auto& entry) { return entry.second == found->id; };
  return std::ranges::any_of(map.fields, holds_it) ? nullptr : &*found;
}

const LakeColumns::Field* LakeColumns::field_of(const ColumnMap& map, const model::Column& column) const {
  const auto mapped = map.fields.find(column.id);
  return mapped != map.fields.end() ? find(mapped->second) : find_unmapped(map, column.name);
}

Result<std::optional<ColumnMap>> LakeColumns::map_of(std::string_view identity) const {
  if (!property) return std::optional<ColumnMap>();
  ColumnMap map = STROM_TRY(ColumnMap::parse(*property));
  return map.table == identity ? std::optional(std::move(map)) : std::nullopt;
}

bool LakeColumns::needs_tiered_fields(std::string_view identity, const model::Schema& schema) const {
  const auto map = map_of(identity);
  if (!map.ok() || !*map) return true;
  return std::ranges::any_of(schema.columns(), [&](const model::Column& column) {
    return column.type.is_nested() && !(*map)->nested.contains(column.id);
  });
}

Result<ColumnMap> LakeColumns::effective_map(std::string_view identity, const model::Schema& schema) const {
  ColumnMap map = STROM_TRY(map_of(identity)).value_or(ColumnMap{.table = std::string(identity)});
  // Without any map, Strom has only added columns, so the snapshot has them under today's names.
  if (!property) {
    for (const model::Column& column : schema.columns()) {
      if (!field_difference(tiered, describe(column), nullptr))
        map.fields[column.id] = find_field(tiered, column.name)->id;
    }
  }
  add_nested_ids(map, schema);
  return map;
}

void LakeColumns::add_nested_ids(ColumnMap& map, const model::Schema& schema) const {
  for (const model::Column& column : schema.columns()) {
    const auto mapped = map.fields.find(column.id);
    if (!column.type.is_nested() || mapped == map.fields.end() || map.nested.contains(column.id)) continue;
    for (const LakeFields* source : {&tiered, &fields}) {
      const Field* field = find_field(*source, mapped->second);
      if (auto ids = field != nullptr ? nested_ids(*field, describe(column)) : std::nullopt)
        map.nested.try_emplace(column.id, *std::move(ids));
    }
  }
}

LakeField LakeColumns::expected_field(const ColumnMap& map, const model::Column& column) const {
  LakeField expected = describe(column);
  const auto mapped = map.fields.find(column.id);
  if (mapped == map.fields.end()) return expected;
  expected.id = mapped->second;
  if (const auto ids = map.nested.find(column.id); ids != map.nested.end())
    set_nested_ids(expected, ids->second);
  return expected;
}

std::optional<std::string> LakeColumns::column_difference(const ColumnMap& map, const model::Column& column,
                                                          bool same_schema) const {
  const Field* field = field_of(map, column);
  if (field == nullptr && !map.fields.contains(column.id)) return std::nullopt;
  LakeField expected = expected_field(map, column);
  if (field != nullptr && !same_schema) {
    expected.name = field->name;
    expected.required = true;
    if (widens(field->type, expected.type) || widens(expected.type, field->type)) expected.type = field->type;
  }
  return field_difference(fields, expected, map.widened.contains(column.id) ? widens : nullptr);
}

Status LakeColumns::check_by_name(const model::Column& column) const {
  const auto map = ColumnMap::parse(property.value_or(""));
  const bool widened = map.ok() && map->widened.contains(column.id);
  const auto difference = field_difference(fields, describe(column), widened ? widens : nullptr);
  if (!difference) return {};
  return make_error(ErrorCode::kInvalidTable, "column {}; change it there, or {}", *difference,
                    repair_remedy(""));
}

Error changed_column_error(std::string_view difference, std::string_view table) {
  return make_error(ErrorCode::kInvalidTable, "column {}; {}", difference, repair_remedy(table));
}

Error newer_schema_error(model::SchemaId lake, model::SchemaId server, std::string_view table) {
  return make_error(ErrorCode::kInvalidTable,
                    "the lake table has schema {} of the table, but the server has schema {}. If the server "
                    "was restored from a backup, {}",
                    lake, server, repair_remedy(table));
}

Status check_mapped_columns(const LakeColumns& lake, const model::TableInfo& table) {
  const auto map = lake.effective_map(table_identity(table.table_id, table.created), table.schema);
  if (!map.ok()) return Error{ErrorCode::kInvalidTable, map.error().message};
  const std::string name = fmt::format("{}", table.path);
  if (map->schema_id > table.schema_id) return newer_schema_error(map->schema_id, table.schema_id, name);
  const bool same_schema = map->schema_id == table.schema_id || map->schema_id == model::SchemaId();
  for (const model::Column& column : table.schema.columns()) {
    if (const auto difference = lake.column_difference(*map, column, same_schema))
      return changed_column_error(*difference, name);
  }
  return {};
}

Status check_same_schema(const LakeColumns& lake, const model::TableInfo& table) {
  const auto map = STROM_TRY(lake.map_of(table_identity(table.table_id, table.created)));
  if (!map || map->schema_id == table.schema_id) return {};
  return make_error(ErrorCode::kInvalidTable, "the lake table has schema {} of table {}; expected schema {}",
                    map->schema_id, table.path, table.schema_id);
}

}  // namespace strom::lake
