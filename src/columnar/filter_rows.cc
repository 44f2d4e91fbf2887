#include <cstring>

#include <arrow/api.h>
#include <arrow/compute/api_vector.h>
#include <arrow/util/bit_run_reader.h>
#include <arrow/util/bitmap_ops.h>

#include "columnar/arrow_status.h"
#include "columnar/batch.h"

namespace strom::columnar {

namespace {

using KeptRuns = std::vector<arrow::internal::SetBitRun>;

// Returns none if they are too short to be worth a call each.
KeptRuns long_runs(const arrow::BooleanArray& mask) {
  constexpr int64_t kMinRowsPerRun = 8;
  KeptRuns runs;
  arrow::internal::SetBitRunReader reader(mask.values()->data(), 0, mask.length());
  for (auto run = reader.NextRun(); !run.AtEnd(); run = reader.NextRun()) {
    if (std::ssize(runs) * kMinRowsPerRun > mask.length()) return {};
    runs.push_back(run);
  }
  return runs;
}

// Returns 0 unless the column is one buffer of values, or of indexes into a dictionary.
size_t plain_width(const arrow::Array& column) {
  const arrow::Type::type id = column.type_id();
  if (!arrow::is_fixed_width(id) || id == arrow::Type::BOOL) return 0;
  return static_cast<size_t>(std::max(column.type()->byte_width(), 0));
}

bool keeps_nulls(const arrow::Array& column, const arrow::BooleanArray& mask, int64_t rows) {
  return column.null_count() > 0 &&
         arrow::internal::CountAndSetBits(column.null_bitmap_data(), column.offset(), mask.values()->data(),
                                          0, mask.length()) < rows;
}

Result<std::shared_ptr<arrow::Array>> copy_runs(const arrow::ArrayData& column, size_t width,
                                                const KeptRuns& runs, int64_t rows) {
  std::shared_ptr<arrow::Buffer> values =
      STROM_TRY(from_arrow(arrow::AllocateBuffer(rows * static_cast<int64_t>(width))));
  const uint8_t* from = column.buffers[1]->data() + (static_cast<size_t>(column.offset) * width);
  uint8_t* to = values->mutable_data();
  for (const auto& run : runs) {
    const size_t bytes = static_cast<size_t>(run.length) * width;
    std::memcpy(to, from + (static_cast<size_t>(run.position) * width), bytes);
    to += bytes;
  }
  const auto kept = arrow::ArrayData::Make(column.type, rows, {nullptr, std::move(values)}, 0);
  kept->dictionary = column.dictionary;
  return arrow::MakeArray(kept);
}

}  // namespace

Result<Batch> filter_rows(const Batch& batch, std::vector<uint8_t> kept) {
  const auto mask =
      std::make_shared<arrow::BooleanArray>(batch->num_rows(), arrow::Buffer::FromVector(std::move(kept)));
  const int64_t rows = mask->true_count();
  if (rows == batch->num_rows()) return batch;
  const KeptRuns runs = long_runs(*mask);
  arrow::ArrayVector columns;
  for (const auto& column : batch->columns()) {
    const size_t width = runs.empty() ? 0 : plain_width(*column);
    const bool is_plain = width > 0 && !keeps_nulls(*column, *mask, rows);
    columns.push_back(is_plain ? STROM_TRY(copy_runs(*column->data(), width, runs, rows))
                               : STROM_TRY(from_arrow(arrow::compute::Filter(column, mask))).make_array());
  }
  return arrow::RecordBatch::Make(batch->schema(), rows, std::move(columns));
}

}  // namespace strom::columnar
