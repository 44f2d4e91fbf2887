// BlockRouter: RowRouter for the rows of a ColumnBlock. It reads only their partition and key columns. One
// thread at a time.
#pragma once

#include "client/row_router.h"
#include "format/column_block.h"

namespace strom::client {

class BlockRouter {
 public:
  // `router` outlives this. The blocks have the columns of its table.
  explicit BlockRouter(const RowRouter& router);

  // These give the results and errors of RowRouter's functions.
  Result<std::string> partition(const format::ColumnBlock& block, size_t row);
  Result<model::BucketId> bucket(const format::ColumnBlock& block, size_t row, int32_t bucket_count);

 private:
  // Returns false unless all key columns hold an integer, a date or a string.
  bool find_key_fields(const format::ColumnBlock& block, size_t row);

  const RowRouter& router_;
  format::RowValue values_;
  std::vector<format::FieldBytes> fields_;  // as in an INDEXED row
  Buffer key_;
};

}  // namespace strom::client
