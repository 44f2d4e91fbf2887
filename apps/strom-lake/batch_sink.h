// BatchSink: writes Arrow batches to standard output in a format of --output. One thread at a time.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/output/row_output.h"
#include "columnar/batch.h"

namespace strom::app {

class BatchSink {
 public:
  virtual ~BatchSink() = default;
  virtual Status write(const arrow::RecordBatch& batch) = 0;
  virtual Status finish() = 0;
};

// `sql_types` is empty, or has DuckDB's type of each column.
Result<std::unique_ptr<BatchSink>> open_batch_sink(RowOutput output, const columnar::SchemaPtr& schema,
                                                   const std::vector<std::string>& sql_types = {});

}  // namespace strom::app
