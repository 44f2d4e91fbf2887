// Bulk ingest: creates a table for an Arrow schema, and writes Arrow batches to a table. Calls block; any
// thread except the connection's loop. docs/reference/sql.md describes the conversions. Errors have the
// codes of query_errors.h, unless a function says otherwise.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "columnar/batch.h"
#include "model/properties.h"
#include "model/schema.h"
#include "model/table_path.h"
#include "scan/source.h"
#include "sql/write/write_control.h"

namespace strom::sql {

class TableReplacement;

struct IngestTable {
  std::vector<std::string> primary_key = {};  // empty: a log table
  model::Properties options = {};             // as in `strom table create --set`
  bool if_not_exists = false;
  columnar::Batch first_rows = nullptr;  // No table is replaced unless the new one accepts them.
  const std::atomic<bool>* cancelled = nullptr;
};

// Returns nullable columns, each of the narrowest type that holds every value of its Arrow type.
Result<std::vector<model::Column>> columns_for(const arrow::Schema& schema);

// Creates a table with columns_for(schema). Fails with
// ErrorCode::kTableAlreadyExist if the table exists and `if_not_exists` is not set.
Status create_table_for(const scan::Source& source, const model::TablePath& path, const arrow::Schema& schema,
                        const IngestTable& table = {});
// Replaces the table that create_table_for() has found. The caller ends the result.
Result<std::unique_ptr<TableReplacement>> replace_table_for(const scan::Source& source,
                                                            const model::TablePath& path,
                                                            const arrow::Schema& schema,
                                                            const IngestTable& table);

struct WriteOutcome {
  int64_t rows = 0;    // acknowledged by the servers, also if `status` is an error
  Status status = {};  // its message states `rows` too
  Status cause = {};   // the same error without that
};

// Appends the batches to a log table, or upserts them in their order into a primary-key table, as they
// arrive. Columns are matched and values are rounded as in INSERT BY NAME. A value that its column cannot
// hold is an error, and the batches before it stay written. Fails with ErrorCode::kTableNotExist if there is
// no such table. `cancelled`, if given, may be set from any thread. Rows are added to `acknowledged` as the
// servers acknowledge them.
WriteOutcome write_batches(const scan::Source& source, const model::TablePath& path,
                           const arrow::Schema& schema, columnar::BatchStream batches,
                           const std::atomic<bool>* cancelled = nullptr,
                           std::atomic<int64_t>* acknowledged = nullptr);

}  // namespace strom::sql
