// The scalar function strom_visible(number, file_index, file_row_number, key columns…), which is false for a
// row of a lake file that is deleted or has a changed key. It runs on DuckDB's threads.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "columnar/key_set.h"
#include "sql/duckdb_api.h"

namespace strom::sql {

class SqlCatalog;

inline constexpr std::string_view kVisibleFunction = "strom_visible";

// What one call of the function hides. Immutable.
struct RowFilter {
  struct File {
    std::shared_ptr<const columnar::KeySet> changed_keys;  // may be null
    std::shared_ptr<const std::vector<bool>> deleted;      // may be null; rows past its end are live
  };
  struct KeyColumn {
    std::shared_ptr<arrow::DataType> type;  // in the key sets
    std::string duckdb_type;
  };

  std::vector<File> files;     // by file_index; later files hide nothing
  std::vector<KeyColumn> key;  // empty if no file has changed keys
};

// `find` returns the filter with this number, or null. The catalog outlives the connection.
using FindRowFilter = std::function<std::shared_ptr<const RowFilter>(const std::string& number)>;
Status register_visible_function(duckdb_v2_connection_handle connection, SqlCatalog& catalog,
                                 FindRowFilter find);

}  // namespace strom::sql
