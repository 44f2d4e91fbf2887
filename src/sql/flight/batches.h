// The Arrow data that Flight SQL and its query processes build, pass on and check. Pure.
#pragma once

#include <string>
#include <vector>

#include "columnar/batch.h"

namespace strom::sql {

// Half of the 4 MiB that a gRPC client accepts by default.
inline constexpr int64_t kFlightBatchBytes = int64_t{2} << 20;
inline constexpr int64_t kMaxParameterRows = 1'000'000;

// Returns slices of the batch whose IPC messages have at most `max_bytes`, or one row.
Result<std::vector<columnar::Batch>> split_by_bytes(const columnar::Batch& batch,
                                                    int64_t max_bytes = kFlightBatchBytes);

// `rows` is a JSON array with an array of values for each row.
Result<columnar::Batch> batch_from_json(const columnar::SchemaPtr& schema, const std::string& rows);
// The result of a write: one row with the column `Count`.
Result<columnar::Batch> count_batch(int64_t count);
// The schema as an Arrow IPC message.
Result<std::string> serialize_schema(const arrow::Schema& schema);

// Fails with kQueryInvalid unless every offset, length and string of a client's batch is valid.
Status validate_client_batch(const arrow::RecordBatch& batch);

struct ParameterRows {
  bool given = false;  // The stream has columns.
  int64_t rows = 0;
  std::vector<columnar::Batch> batches = {};
};

// Returns the batches as an Arrow IPC stream of at most `max_bytes`, or an empty string if they have no
// columns.
Result<std::string> write_parameters(const columnar::SchemaPtr& schema, columnar::BatchStream batches,
                                     int64_t max_bytes);
// Reads what write_parameters() or a client wrote. Columns whose name is a number are numbered from 1, as SQL
// does, because ADBC counts from 0.
Result<ParameterRows> read_parameters(const std::string& stream);

}  // namespace strom::sql
