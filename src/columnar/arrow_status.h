// Converts Arrow's statuses and results to ours:  auto batch = STROM_TRY(from_arrow(reader->Next()));
#pragma once

#include <utility>

#include <arrow/result.h>
#include <arrow/status.h>

#include "base/result.h"

namespace strom::columnar {

// kStorage for I/O errors, else kCorruptRecord.
inline Status from_arrow(const arrow::Status& status) {
  if (status.ok()) return {};
  return Error{status.IsIOError() ? ErrorCode::kStorage : ErrorCode::kCorruptRecord, status.message()};
}

template <class T>
Result<T> from_arrow(arrow::Result<T> result) {
  if (!result.ok()) return from_arrow(result.status()).error();
  return std::move(result).ValueUnsafe();
}

}  // namespace strom::columnar
