// RowCheck: whether a table can store a row, decided while the row's line is still known. One thread.
#pragma once

#include "cli/load/row_source.h"
#include "client/row_router.h"

namespace strom::app {

// What each value counts towards a row's approximate size, besides the bytes of a string.
inline constexpr size_t kBytesPerValue = sizeof(int64_t);

// Returns the approximate size of a value, or kCorruptRecord if a column of `type` cannot store it. Sets
// `rounded` if a time is finer than its type.
Result<size_t> check_storable(const format::Value& value, const model::DataType& type, bool& rounded);

class RowCheck {
 public:
  // `router` also checks partition values; it may be null. Both outlive the check.
  RowCheck(const ColumnMatcher& columns, const client::RowRouter* router)
      : columns_(columns), router_(router) {}

  // Returns the row's approximate size. kCorruptRecord names the column. Notes times that are finer than
  // their column.
  Result<size_t> check(const format::RowValue& row, LoadNotices& notices) const;

 private:
  const ColumnMatcher& columns_;
  const client::RowRouter* router_;
};

}  // namespace strom::app
