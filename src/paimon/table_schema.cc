#include "paimon/table_schema.h"

#include <algorithm>
#include <set>

#include "paimon/types.h"

namespace strom::paimon {
namespace {

constexpr int kSchemaVersion = 3;
// Parquet field IDs of map keys count down from 2^29 in steps of 1,024 per field ID.
constexpr int32_t kMaxFieldId = 500'000;

Status check_keys(const TableSchema& schema, const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    const Field* field = schema.find(key);
    if (field == nullptr || !field->type || field->type->is_nested())
      return make_error(ErrorCode::kCorruptRecord, "key column {} is missing or has an unsupported type",
                        key);
  }
  return {};
}

}  // namespace

Result<TableSchema> TableSchema::parse(ByteView bytes) {
  const Json json = STROM_TRY(json::parse(as_text(bytes)));
  Status status;
  const json::Object members(json, status);
  TableSchema schema{.id = members.int64("id", kIds),
                     .highest_field_id = members.int32("highestFieldId", {0, kMaxFieldId}),
                     .partition_keys = members.texts("partitionKeys"),
                     .primary_keys = members.texts("primaryKeys")};
  for (const auto& [key, value] : members.entries("options")) schema.options[key] = json::unquoted(value);
  if (members.has("comment")) schema.comment = members.text("comment");
  schema.time_ms = members.optional_int64("timeMillis", kNumbers).value_or(0);
  // Earlier versions had other defaults.
  const int64_t version = members.has("version") ? members.int64("version", {1, kSchemaVersion}) : 1;
  if (version < 2) schema.options.emplace("bucket", "1");
  if (version < 3) schema.options.emplace("file.format", "orc");
  std::set<std::string> names;
  for (const Json& item : members.array("fields")) {
    const json::Object field(item, status);
    schema.fields.push_back({.id = field.int32("id", {0, schema.highest_field_id}),
                             .name = field.text("name"),
                             .type = type_from_json(field["type"]),
                             .stored = item});
    if (!names.insert(schema.fields.back().name).second) members.reject("fields", "expected distinct names");
  }
  STROM_TRY(status);
  STROM_TRY(check_keys(schema, schema.partition_keys));
  STROM_TRY(check_keys(schema, schema.primary_keys));
  return schema;
}

Buffer TableSchema::serialize(int64_t now_ms) const {
  Json json = {{"version", kSchemaVersion},
               {"id", id},
               {"fields", Json::array()},
               {"highestFieldId", highest_field_id},
               {"partitionKeys", partition_keys},
               {"primaryKeys", primary_keys},
               {"options", options},
               {"timeMillis", now_ms}};
  for (const Field& field : fields) json["fields"].push_back(field.stored);
  if (comment) json["comment"] = *comment;
  return json_bytes(json);
}

void TableSchema::add_field(const std::string& name, const model::DataType& type,
                            const std::optional<std::string>& description) {
  Field field{.id = ++highest_field_id, .name = name};
  field.stored = {{"id", field.id}, {"name", name}, {"type", type_to_json(type, highest_field_id)}};
  if (description) field.stored["description"] = *description;
  field.type = type_from_json(field.stored["type"]);
  fields.push_back(std::move(field));
}

const Field* TableSchema::find(std::string_view name) const {
  const auto found = std::ranges::find(fields, name, &Field::name);
  return found == fields.end() ? nullptr : &*found;
}

std::string TableSchema::option(const std::string& key, std::string_view fallback) const {
  const auto found = options.find(key);
  return found == options.end() ? std::string(fallback) : found->second;
}

std::vector<std::string> TableSchema::sort_keys() const {
  std::vector<std::string> keys = primary_keys;
  std::erase_if(keys, [&](const std::string& key) { return std::ranges::count(partition_keys, key) > 0; });
  return keys;
}

model::DataType TableSchema::row_type(const std::vector<std::string>& names) const {
  std::vector<model::DataField> row;
  row.reserve(names.size());
  for (const std::string& name : names) row.push_back({name, find(name)->type->with_nullable(true)});
  return model::DataType::row(std::move(row));
}

}  // namespace strom::paimon
