// Where and how a Parquet file stores the columns of a table, for a reader other than read_parquet(). Blocks;
// any thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "columnar/parquet_writer.h"
#include "columnar/split_files.h"

namespace strom::columnar {

struct GroupStatistics {
  int64_t rows = 0;
  ColumnStatistics values;
};

struct FileColumn {
  FieldPtr stored;  // null if the file lacks the column, whose values are then null
  std::shared_ptr<arrow::DataType> resolved_type = nullptr;  // of ResolvedColumn
  // Bounds of the stored values, which need not be among them. Null if unknown or not asked for.
  format::Value min = {};
  format::Value max = {};
  std::vector<GroupStatistics> groups = {};  // likewise, by row group
};

struct FileColumns {
  std::vector<FileColumn> columns;        // one for each wanted field
  std::vector<std::string> stored_names;  // of all top-level columns
};

// Reads the footer. Returns nullopt if readers may disagree about the values of a wanted column: it has a
// default value, INT96 timestamps, or an annotation that Strom's writer does not use. Also if the footer has
// another row count than `file`. `bounded` are the positions in `wanted` of the columns whose bounds are
// needed.
Result<std::optional<FileColumns>> file_columns(lake::Store& store, const PlainFile& file,
                                                const arrow::FieldVector& wanted,
                                                const std::set<size_t>& bounded = {});

}  // namespace strom::columnar
