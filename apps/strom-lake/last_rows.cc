#include "last_rows.h"

#include <algorithm>
#include <numeric>

#include <arrow/record_batch.h>

#include "columnar/keys.h"

namespace strom::app {

Status LastRows::add(const columnar::Batch& batch) {
  batches_.push_back(batch);
  rows_ += static_cast<size_t>(batch->num_rows());
  return rows_ >= 2 * count_ ? trim() : Status();
}

Status LastRows::trim() {
  const columnar::Batch all = STROM_TRY(columnar::concatenate(batches_));
  const columnar::Keys keys = STROM_TRY(columnar::Keys::of(
      *all, {columnar::kTimestampColumn, columnar::kBucketColumn, columnar::kOffsetColumn}));
  std::vector<int32_t> order(keys.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](int32_t row) { return keys[static_cast<size_t>(row)]; });
  rows_ = std::min(count_, order.size());
  order.erase(order.begin(), order.end() - static_cast<ptrdiff_t>(rows_));
  batches_ = {STROM_TRY(columnar::take(all, order))};
  return {};
}

Result<columnar::Batch> LastRows::take() {
  if (batches_.empty()) return columnar::Batch();
  STROM_TRY(trim());
  return batches_.front();
}

}  // namespace strom::app
