// RowCheck: whether a table can store a row, decided while the row's line is still known. One thread.
#pragma once

#include "client/row_router.h"
#include "load/row_source.h"
#include "text/storable.h"

namespace strom::load {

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

}  // namespace strom::load
