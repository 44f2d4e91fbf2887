// FileLayout: the columns of a table's Parquet files. Format: docs/formats/paimon.md. Immutable; any thread.
#pragma once

#include "columnar/batch.h"
#include "paimon/table_schema.h"

namespace strom::paimon {

inline constexpr const char* kKeyPrefix = "_KEY_";
inline constexpr const char* kSequenceColumn = "_SEQUENCE_NUMBER";
inline constexpr const char* kKindColumn = "_VALUE_KIND";
inline constexpr int32_t kSequenceFieldId = INT32_MAX - 1;
inline constexpr int32_t kKindFieldId = INT32_MAX - 2;
inline constexpr int32_t kKeyIdBase = INT32_MAX / 2;  // plus the field ID of the key column

enum class RowKind : int8_t { kInsert, kUpdateBefore, kUpdateAfter, kDelete };

inline bool is_tombstone(int8_t kind) {
  return kind == static_cast<int8_t>(RowKind::kUpdateBefore) || kind == static_cast<int8_t>(RowKind::kDelete);
}

struct FileLayout {
  // Leaves out columns of types that Strom does not have.
  explicit FileLayout(TableSchemaPtr table);

  TableSchemaPtr schema;
  std::vector<std::string> keys;  // empty for a log table
  model::DataType key_type;
  model::DataType value_type;
  columnar::SchemaPtr values;   // the table's columns
  columnar::SchemaPtr records;  // with a primary key: sequence number, kind, values; else the values
  columnar::SchemaPtr stored;   // a copy of the key columns, then the records
  bool int96_timestamps = false;
};

}  // namespace strom::paimon
