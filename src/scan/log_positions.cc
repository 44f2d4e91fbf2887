#include "scan/log_positions.h"

#include <algorithm>
#include <tuple>

#include <arrow/array.h>
#include <arrow/builder.h>
#include <arrow/record_batch.h>

#include "columnar/arrow_status.h"
#include "scan/history/timeline.h"
#include "tier/lake_rows.h"

namespace strom::scan {

Result<std::shared_ptr<const LogPositions>> LogPositions::load(
    const WideScan& scan, const std::vector<tier::SourceBucket>& buckets) {
  const size_t capacity = scan.outer().source().merge_bytes / (sizeof(Record) + sizeof(size_t));
  auto positions = std::make_shared<LogPositions>();
  for (const tier::SourceBucket& bucket : buckets) {
    const auto share = static_cast<int64_t>(capacity / buckets.size());
    const model::Offset from(std::max(bucket.start.value, bucket.end.value - share));
    if (from >= bucket.end) continue;
    columnar::BatchStream records =
        scan.outer().without_loss(bucket, STROM_TRY(scan.inner().log(bucket, from)()));
    while (const columnar::Batch batch = STROM_TRY(records())) {
      STROM_TRY(scan.outer().check_running());
      const auto hashes = STROM_TRY(tier::content_hashes(scan.outer().request().table, *batch));
      const int64_t* offsets = int64_values(batch, columnar::kOffsetColumn);
      const int64_t* times = int64_values(batch, columnar::kTimestampColumn);
      for (size_t row = 0; row < hashes.size(); ++row)
        positions->records_.push_back({hashes[row], offsets[row], times[row], bucket.id.bucket.value});
    }
  }
  // Of equal records, the older ones may have been removed from the lake.
  std::ranges::sort(positions->records_, [](const Record& a, const Record& b) {
    return std::tie(a.hash, b.time_ms, b.offset) < std::tie(b.hash, a.time_ms, a.offset);
  });
  positions->taken_ = std::vector<std::atomic<size_t>>(positions->records_.size());
  return std::shared_ptr<const LogPositions>(std::move(positions));
}

const LogPositions::Record* LogPositions::take(uint64_t hash) const {
  const auto equal = std::ranges::equal_range(records_, hash, {}, &Record::hash);
  if (equal.empty()) return nullptr;
  const auto first = static_cast<size_t>(equal.begin() - records_.begin());
  const size_t taken = taken_[first]++;
  return taken < equal.size() ? &records_[first + taken] : nullptr;
}

Result<columnar::Batch> LogPositions::assign(const model::TableInfo& table,
                                             const columnar::Batch& rows) const {
  using columnar::from_arrow;
  if (records_.empty()) return rows;
  arrow::Int32Builder buckets;
  arrow::Int64Builder offsets;
  arrow::Int64Builder times;
  for (const uint64_t hash : STROM_TRY(tier::content_hashes(table, *rows))) {
    const Record* record = take(hash);
    STROM_TRY(from_arrow(record != nullptr ? buckets.Append(record->bucket) : buckets.AppendNull()));
    STROM_TRY(from_arrow(record != nullptr ? offsets.Append(record->offset) : offsets.AppendNull()));
    STROM_TRY(from_arrow(record != nullptr ? times.Append(record->time_ms) : times.AppendNull()));
  }
  arrow::ArrayVector columns = rows->columns();
  const auto fill = [&](const char* name, arrow::ArrayBuilder& values) -> Status {
    std::shared_ptr<arrow::Array>& column = columns[static_cast<size_t>(rows->schema()->GetFieldIndex(name))];
    if (column->null_count() == 0) return {};
    const std::shared_ptr<arrow::Array> built = STROM_TRY(from_arrow(values.Finish()));
    column = STROM_TRY(from_arrow(built->View(column->type())));
    return {};
  };
  STROM_TRY(fill(columnar::kBucketColumn, buckets));
  STROM_TRY(fill(columnar::kOffsetColumn, offsets));
  STROM_TRY(fill(columnar::kTimestampColumn, times));
  return arrow::RecordBatch::Make(rows->schema(), rows->num_rows(), std::move(columns));
}

}  // namespace strom::scan
