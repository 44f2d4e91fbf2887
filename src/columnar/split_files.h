// SplitFiles: a split as Parquet files that need no merge, so that any reader can scan them, in any order and
// in parallel. Immutable; any thread, while the table lives.
//
//   rows of the split = rows of `files` - deleted rows - rows with a key in newer_keys + newer_rows
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "columnar/column_resolution.h"
#include "lake/store.h"

namespace strom::columnar {

using FieldPtr = std::shared_ptr<arrow::Field>;

struct PlainFile {
  std::string path;
  int64_t bytes = 0;
  int64_t rows = 0;
  std::function<ColumnRules()> rules;
  // Returns the deleted rows by position; rows past its end are live. Null if the file has no deletes.
  std::function<Result<std::vector<bool>>()> deleted_rows = nullptr;
};

struct KeyedFiles;

struct SplitFiles {
  lake::Store* store = nullptr;
  std::vector<PlainFile> files = {};
  // Returns the field, with IDs, that read_parquet() must be asked for to get this column of the table. Its
  // values still need convert(). Null if the lake table lacks the column, whose values are then null.
  std::function<Result<FieldPtr>(const FieldPtr& column)> lake_field = nullptr;

  // The records that override rows of `files` by key. The two functions are set only if there are any, and
  // take a schema as Split::open does.
  int64_t newer_records = 0;
  std::function<Result<BatchStream>(const SchemaPtr&)> newer_keys = nullptr;  // of deletes too; may repeat
  std::function<Result<BatchStream>(const SchemaPtr&)> newer_rows = nullptr;  // merged
  // If set, it returns all files of the split, with the rows that newer records override among the deleted
  // ones. It returns none if the key index is unavailable. The argument's error ends it.
  std::function<Result<std::vector<PlainFile>>(const std::function<Status()>&)> flatten = nullptr;
  // The files of the split's bucket. It is set only for queries of a primary-key table.
  std::shared_ptr<const KeyedFiles> keyed = nullptr;
};

}  // namespace strom::columnar
