// LastRows: keeps the most recently committed rows of a scan. One thread at a time.
#pragma once

#include <vector>

#include "columnar/batch.h"

namespace strom::app {

class LastRows {
 public:
  explicit LastRows(size_t count) : count_(count) {}

  // The batch has the bucket, offset and timestamp columns.
  Status add(const columnar::Batch& batch);
  bool full() const { return rows_ >= count_; }
  // Oldest first; null if there are no rows.
  Result<columnar::Batch> take();

 private:
  Status trim();

  size_t count_;
  size_t rows_ = 0;
  std::vector<columnar::Batch> batches_;
};

}  // namespace strom::app
