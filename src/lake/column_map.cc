#include "lake/column_map.h"

#include <algorithm>
#include <set>

#include "lake/bounded_json.h"

namespace strom::lake {

namespace {

std::optional<int32_t> column_map_id(const nlohmann::json& json) {
  if (!json.is_number_unsigned() || json.get<uint64_t>() > INT32_MAX) return std::nullopt;
  return json.get<int32_t>();
}

std::optional<ColumnMap> column_map_of(nlohmann::json json) {
  if (!json.is_object() || !json["table"].is_string() || !json["fields"].is_array()) return std::nullopt;
  const auto schema = column_map_id(json["schema"]);
  const auto highest = column_map_id(json["highest"]);
  if (!schema || !highest) return std::nullopt;
  ColumnMap map{json["table"].get<std::string>(), model::SchemaId(*schema), *highest};
  std::set<int32_t> used;
  for (const nlohmann::json& pair : json["fields"]) {
    if (!pair.is_array() || pair.size() != 2) return std::nullopt;
    const auto column = column_map_id(pair[0]);
    const auto field = column_map_id(pair[1]);
    if (!column || !field || !used.insert(*field).second || !map.fields.emplace(*column, *field).second)
      return std::nullopt;
  }
  return map;
}

}  // namespace

std::string table_identity(model::TableId id, model::Timestamp created) {
  return fmt::format("{}@{}", id.value, created.value);
}

Result<ColumnMap> ColumnMap::parse(std::string_view text) {
  auto json = parse_bounded_json(text);
  if (auto map = json.ok() ? column_map_of(*std::move(json)) : std::nullopt) return *std::move(map);
  return make_error(ErrorCode::kCorruptRecord,
                    "the lake table's property {} is malformed; restore it from an earlier version of the "
                    "lake table's metadata",
                    kColumnMapProperty);
}

std::string ColumnMap::to_text() const {
  return json_text(
      {{"table", table}, {"schema", schema_id.value}, {"highest", highest_column_id}, {"fields", fields}});
}

const LakeColumns::Field* LakeColumns::find(int32_t id) const {
  const auto found = std::ranges::find(fields, id, &Field::id);
  return found == fields.end() ? nullptr : &*found;
}

const LakeColumns::Field* LakeColumns::find_unmapped(const ColumnMap& map, std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &Field::name);
  if (found == fields.end()) return nullptr;
  const auto holds_it = [&](const auto& entry) { return entry.second == found->id; };
  return std::ranges::any_of(map.fields, holds_it) ? nullptr : &*found;
}

const LakeColumns::Field* LakeColumns::field_of(const ColumnMap& map, const model::Column& column) const {
  const auto mapped = map.fields.find(column.id);
  const Field* field = mapped == map.fields.end() ? nullptr : find(mapped->second);
  return field != nullptr ? field : find_unmapped(map, column.name);
}

Result<std::optional<ColumnMap>> LakeColumns::map_of(std::string_view identity) const {
  if (!property) return std::optional<ColumnMap>();
  ColumnMap map = STROM_TRY(ColumnMap::parse(*property));
  return map.table == identity ? std::optional(std::move(map)) : std::nullopt;
}

Status check_same_schema(const LakeColumns& lake, const model::TableInfo& table) {
  const auto map = STROM_TRY(lake.map_of(table_identity(table.table_id, table.created)));
  if (!map || map->schema_id == table.schema_id) return {};
  return make_error(ErrorCode::kInvalidTable, "the lake table has schema {} of table {}; expected schema {}",
                    map->schema_id, table.path, table.schema_id);
}

}  // namespace strom::lake
