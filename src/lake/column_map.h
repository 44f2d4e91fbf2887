// ColumnMap: which field of a lake table holds each column of the server's table. Catalogs assign field IDs
// of their own, so the map is stored as a property of the lake table and changes atomically with its schema.
// Pure; any thread. Format: docs/formats/lake-columns.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lake/lake_field.h"
#include "model/table_info.h"

namespace strom::lake {

inline constexpr const char* kColumnMapProperty = "strom.columns";

// Tells a table from earlier ones of its name, and from tables of other clusters with its ID.
std::string table_identity(model::TableId id, model::Timestamp created);

struct ColumnMap {
  std::string table;                                    // table_identity()
  model::SchemaId schema_id{};                          // the server's schema that the lake table has
  int32_t highest_column_id = -1;                       // of that schema, including dropped columns
  std::map<int32_t, int32_t> fields = {};               // field ID by column ID
  std::map<int32_t, std::vector<int32_t>> nested = {};  // nested_ids() by column ID
  std::map<int32_t, int32_t> dropped = {};              // as `fields`, for columns that the table dropped
  std::set<int32_t> widened = {};                       // columns whose wider type a repair accepted

  // kCorruptRecord.
  static Result<ColumnMap> parse(std::string_view text);
  std::string to_text() const;

  friend bool operator==(const ColumnMap&, const ColumnMap&) = default;
};

// What the map needs to know about a lake table's current schema.
struct LakeColumns {
  using Field = LakeField;

  LakeFields fields;
  std::optional<std::string> property = std::nullopt;  // the value of kColumnMapProperty
  // The fields of the newest tiering snapshot's schema. They may be left out unless needs_tiered_fields().
  LakeFields tiered = {};
  // Returns the field that the format would create for a column, with unknown IDs.
  LakeField (*describe)(const model::Column&) = [](const model::Column& column) {
    return LakeField{.name = column.name};
  };
  Widens widens = [](std::string_view, std::string_view) { return false; };

  // Null if absent.
  const Field* find(int32_t id) const;
  // The field that has this name and belongs to no column of `map`.
  const Field* find_unmapped(const ColumnMap& map, std::string_view name) const;
  // The mapped field, or null if it is gone. An unmapped column has the unmapped field of its name.
  const Field* field_of(const ColumnMap& map, const model::Column& column) const;
  // Nullopt if the lake table has no map, or that of another table. Columns are then matched by name.
  Result<std::optional<ColumnMap>> map_of(std::string_view identity) const;

  // Whether the stored map is missing, or lacks the nested fields of a column.
  bool needs_tiered_fields(std::string_view identity, const model::Schema& schema) const;
  // The stored map, or else the one that the newest tiering snapshot implies, which has schema ID 0. Either
  // has the nested fields.
  Result<ColumnMap> effective_map(std::string_view identity, const model::Schema& schema) const;
  // Adds the nested fields that `map` lacks, by their names in `tiered`, or else in `fields`.
  void add_nested_ids(ColumnMap& map, const model::Schema& schema) const;

  // What the lake table must have for the column, with the IDs that `map` knows.
  LakeField expected_field(const ColumnMap& map, const model::Column& column) const;
  // As field_difference(). A column that the lake table does not have yet is no difference. Unless
  // `same_schema`, the name, type and nullability of the column itself are not compared.
  std::optional<std::string> column_difference(const ColumnMap& map, const model::Column& column,
                                               bool same_schema) const;
  // kInvalidTable unless the field of the column's name can hold its values.
  Status check_by_name(const model::Column& column) const;
};

// kInvalidTable for a result of column_difference(), with the remedy.
Error changed_column_error(std::string_view difference, std::string_view table);
// kInvalidTable for a lake table whose map has a later schema than the server.
Error newer_schema_error(model::SchemaId lake, model::SchemaId server, std::string_view table);

// Implements LakeTable::check_columns().
Status check_mapped_columns(const LakeColumns& lake, const model::TableInfo& table);

// kInvalidTable if the lake table has another schema of `table`.
Status check_same_schema(const LakeColumns& lake, const model::TableInfo& table);

}  // namespace strom::lake
