// Finds the columns of a data file that hold the fields of a lake table, at every depth. Pure; any thread.
// The rules are in docs/formats/lake-columns.md.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "columnar/batch.h"
#include "lake/name_mapping.h"

namespace strom::columnar {

struct ColumnRules {
  // What identifies a stored field.
  enum class Identity : uint8_t {
    kIdOrName,     // its ID if the wanted field has one too, else its name
    kIdOrMapping,  // its ID if it has one, else `mapping`
    kMapping,      // only `mapping`, which is the schema that the file was written with
  };
  Identity identity = Identity::kIdOrName;
  std::shared_ptr<const lake::NameMapping> mapping = nullptr;
  // By field ID: the value of a top-level column that the file lacks. Null if that value is unknown, which
  // also applies to nested fields. Any other missing field is null.
  std::map<int32_t, std::shared_ptr<arrow::Scalar>> defaults = {};
  // The rows will replace the file, so every stored field must be identified.
  bool rewriting = false;
  // With `rewriting`: the top-level fields whose values could not be copied. The file must have none.
  std::set<int32_t> uncopyable = {};
};

struct ResolvedColumn {
  std::optional<size_t> stored;  // the position in the file; absent if the file lacks the column
  // The stored type, in which the fields of structs have their wanted names.
  std::shared_ptr<arrow::DataType> type = nullptr;
};

// One result for each of `wanted`. `is_null` tells whether a stored column is known to have only nulls.
// kInvalidTable, naming the column, if it cannot be decided which values a field has.
Result<std::vector<ResolvedColumn>> resolve_columns(const arrow::FieldVector& stored,
                                                    const arrow::FieldVector& wanted,
                                                    const ColumnRules& rules,
                                                    const std::function<bool(size_t)>& is_null);

// `array` has a stored type, and `type` is the resolved one.
std::shared_ptr<arrow::Array> with_resolved_type(const arrow::Array& array,
                                                 const std::shared_ptr<arrow::DataType>& type);

// Logs once per process that compaction leaves a file alone.
void warn_not_rewritten(const Error& reason);

}  // namespace strom::columnar
