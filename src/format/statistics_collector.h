// StatisticsCollector: the statistics of a batch, collected from its rows while they are written. For the C++
// client and tests; the server never reads rows of log tables. Not shared between threads. Format:
// docs/formats/log-batch.md. Upstream counterparts: record/LogRecordBatchStatistics{Collector,Writer}.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "format/column_block.h"
#include "format/row/value.h"
#include "model/schema.h"
#include "model/table_options.h"

namespace strom::format {

// The columns that a table's option `table.statistics.columns` chooses, as positions in its schema. Names
// that the schema lacks are left out; creating the table has refused them.
std::vector<int16_t> statistics_columns(const model::StatisticsColumns& option, const model::Schema& schema);

class StatisticsCollector {
 public:
  StatisticsCollector(const model::Schema& schema, std::vector<int16_t> columns);

  // `row` has a value for each column of the schema.
  void add(const RowValue& row);
  // The same for these rows of a block.
  void add(const ColumnBlock& block, std::span<const uint32_t> rows);
  // The bytes for LogBatchSpec::statistics, none without columns; the collector is empty then. kCorruptRecord
  // when a value was not of its column's type.
  Result<Buffer> finish();

 private:
  // `i` is an index into columns_.
  void add_value(size_t i, const Value& value);

  std::vector<int16_t> columns_;
  std::vector<int32_t> null_counts_;
  model::DataType bounds_type_;  // a ROW of the columns
  RowValue min_;
  RowValue max_;
};

}  // namespace strom::format
