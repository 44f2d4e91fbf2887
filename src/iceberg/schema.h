// Iceberg schemas, their JSON form, and the Iceberg type of each column type. Pure; any thread.
// Format: docs/formats/iceberg.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "iceberg/json.h"
#include "lake/lake_field.h"
#include "model/schema.h"

namespace strom::iceberg {

enum class Kind : uint8_t {
  kBoolean,
  kInt,
  kLong,
  kFloat,
  kDouble,
  kDate,
  kTime,
  kTimestamp,
  kTimestampTz,
  kString,
  kBinary,
  kDecimal,
  kStruct,
  kList,
  kMap,
  kUnsupported,  // such as uuid and fixed, which only other engines create
};

struct Field {
  int32_t id = 0;
  std::string name;
  bool required = false;
  Kind kind = Kind::kUnsupported;
  int32_t precision = 0;  // kDecimal
  int32_t scale = 0;
  std::string unsupported_type;
  std::optional<std::string> doc;
  std::vector<Field> children;     // kStruct: fields; kList: element; kMap: key, value
  Json defaults = Json::object();  // `initial-default` and `write-default`, which only other engines set

  bool is_nested() const { return kind == Kind::kStruct || kind == Kind::kList || kind == Kind::kMap; }
  bool is_floating() const { return kind == Kind::kFloat || kind == Kind::kDouble; }
  bool is_supported() const;
  // Without IDs, so equal for equal types: "list<optional int>".
  std::string type_text() const;
};

struct Schema {
  int32_t id = 0;
  std::vector<Field> columns;
  std::vector<int32_t> identifier_ids;

  // Null if there is no such top-level column.
  const Field* find(std::string_view name) const;
  const Field* find(int32_t field_id) const;
};

// Without IDs.
Field to_field(const model::Column& column);
// Numbers the fields after `last_id` in the order that catalogs use: siblings first, then their children.
void assign_ids(std::vector<Field>& fields, int32_t& last_id);

// Without IDs.
lake::LakeField to_lake_field(const model::Column& column);
lake::LakeField to_lake_field(const Field& field);
// `field` is made of the results of to_lake_field().
Field from_lake_field(const lake::LakeField& field);
// The type promotions of format version 2.
bool is_promotion(std::string_view from, std::string_view to);

// Call it inside guarded().
Schema schema_from_json(const Json& json);
Json schema_to_json(const Schema& schema);

}  // namespace strom::iceberg
