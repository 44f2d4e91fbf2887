// ColumnMap: which field of a lake table holds each column of the server's table. Catalogs assign field IDs
// of their own, so the map is stored as a property of the lake table and changes atomically with its schema.
// Pure; any thread. Format: docs/formats/lake-columns.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/table_info.h"

namespace strom::lake {

inline constexpr const char* kColumnMapProperty = "strom.columns";

// Tells a table from earlier ones of its name, and from tables of other clusters with its ID.
std::string table_identity(model::TableId id, model::Timestamp created);

struct ColumnMap {
  std::string table;                       // table_identity()
  model::SchemaId schema_id{};             // the server's schema that the lake table has
  int32_t highest_column_id = -1;          // of that schema, including dropped columns
  std::map<int32_t, int32_t> fields = {};  // field ID by column ID; top-level columns only

  // kCorruptRecord.
  static Result<ColumnMap> parse(std::string_view text);
  std::string to_text() const;

  friend bool operator==(const ColumnMap&, const ColumnMap&) = default;
};

// What the map needs to know about a lake table's current schema.
struct LakeColumns {
  struct Field {
    int32_t id = 0;
    std::string name;
  };
  std::vector<Field> fields;
  std::optional<std::string> property = std::nullopt;  // the value of kColumnMapProperty

  // Null if absent.
  const Field* find(int32_t id) const;
  // The field that has this name and belongs to no column of `map`.
  const Field* find_unmapped(const ColumnMap& map, std::string_view name) const;
  // The mapped field; else the unmapped one of the column's name.
  const Field* field_of(const ColumnMap& map, const model::Column& column) const;
  // Nullopt if the lake table has no map, or that of another table. Columns are then matched by name.
  Result<std::optional<ColumnMap>> map_of(std::string_view identity) const;
};

// kInvalidTable if the lake table has another schema of `table`.
Status check_same_schema(const LakeColumns& lake, const model::TableInfo& table);

}  // namespace strom::lake
