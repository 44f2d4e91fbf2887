#include "tier/misplaced_rows.h"

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "base/logging.h"
#include "format/partition_check.h"

namespace strom::tier {

Status MisplacedRows::add(const arrow::RecordBatch& rows) {
  const int64_t count = rows.num_rows();
  if (!source_.partition || count == 0) return {};
  const auto named =
      STROM_TRY(model::ResolvedPartition::from_name(table_.partition_keys, *source_.partition));
  std::vector<std::shared_ptr<arrow::Array>> columns;
  bool is_uniform = true;
  for (const std::string& key : named.keys) {
    const arrow::Array& column = *columns.emplace_back(rows.GetColumnByName(key));
    is_uniform = is_uniform && column.RangeEquals(0, count - 1, 1, column);
  }
  const int64_t step = is_uniform ? count : 1;
  std::vector<format::Value> values(columns.size());
  for (int64_t row = 0; row < count; row += step) {
    bool belongs = true;
    for (size_t i = 0; i < columns.size() && belongs; ++i) {
      values[i] = columnar::value_at(*columns[i], row);
      belongs =
          format::is_partition_value(values[i], table_.schema.find(named.keys[i])->type, named.values[i]);
    }
    if (!belongs) count_ += step;
    if (belongs && partition_.empty()) partition_ = values;
  }
  return {};
}

void MisplacedRows::report() const {
  if (count_ == 0) return;
  log_warn("tier",
           "found rows of another partition, which filters miss table={0} partition={1} bucket={2} rows={3} "
           "remedy=stop the writers, and run `CREATE TABLE \"{4}\".\"{5}_copy\" AS FROM \"{4}\".\"{5}\"; "
           "INSERT OVERWRITE \"{4}\".\"{5}\" FROM \"{4}\".\"{5}_copy\"` in strom sql --write",
           table_.path, *source_.partition, source_.id.bucket, count_, table_.path.database,
           table_.path.table);
}

}  // namespace strom::tier
