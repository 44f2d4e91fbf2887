// TableSchema: one `schema/schema-N` file. Format: docs/formats/paimon.md. Values only; any thread.
#pragma once

#include <memory>

#include "model/data_type.h"
#include "paimon/json_fields.h"

namespace strom::paimon {

using OptionMap = std::map<std::string, std::string>;

struct Field {
  int32_t id = 0;
  std::string name;
  std::optional<model::DataType> type;  // absent if Strom does not have the type; never for a key
  Json stored;                          // written back as it is
};

struct TableSchema {
  int64_t id = 0;
  std::vector<Field> fields;
  int32_t highest_field_id = -1;
  std::vector<std::string> partition_keys;
  std::vector<std::string> primary_keys;  // including the partition keys
  OptionMap options;
  std::optional<std::string> comment;
  int64_t time_ms = 0;  // as read; tells the schemas of a recreated table from the earlier ones

  // kCorruptRecord.
  static Result<TableSchema> parse(ByteView bytes);
  Buffer serialize(int64_t now_ms) const;

  // Appends a field with the next IDs.
  void add_field(const std::string& name, const model::DataType& type,
                 const std::optional<std::string>& description);
  // Null if absent.
  const Field* find(std::string_view name) const;
  std::string option(const std::string& key, std::string_view fallback = "") const;

  bool has_primary_key() const { return !primary_keys.empty(); }
  // The primary key without the partition keys: the order of rows in a file.
  std::vector<std::string> sort_keys() const;
  // A ROW of these fields, each made nullable. They exist and have a type.
  model::DataType row_type(const std::vector<std::string>& names) const;
};

using TableSchemaPtr = std::shared_ptr<const TableSchema>;

}  // namespace strom::paimon
