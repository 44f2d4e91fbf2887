#include "client/block_router.h"

namespace strom::client {

BlockRouter::BlockRouter(const RowRouter& router) : router_(router), fields_(router.width_) {
  values_.fields.resize(router.width_);
}

Result<std::string> BlockRouter::partition(const format::ColumnBlock& block, size_t row) {
  for (const RowRouter::PartitionColumn& column : router_.partition_columns_)
    values_.fields[column.position] = block.value(column.position, row);
  return router_.partition(values_);
}

bool BlockRouter::find_key_fields(const format::ColumnBlock& block, size_t row) {
  using model::TypeRoot;
  for (const size_t position : router_.key_->positions()) {
    const format::ColumnBlock::ColumnView cells = block.column(position);
    const TypeRoot root = block.row_type().fields[position].type.root;
    if (cells.is_null(row)) return false;
    if (root == TypeRoot::kBigInt) {
      fields_[position] = {cells.bytes(row), sizeof(int64_t)};
    } else if (root == TypeRoot::kInteger || root == TypeRoot::kDate) {
      fields_[position] = {cells.bytes(row), sizeof(int32_t)};
    } else if (root == TypeRoot::kString) {
      fields_[position] = format::FieldBytes::of(cells.text(row));
    } else {
      return false;
    }
  }
  return true;
}

Result<model::BucketId> BlockRouter::bucket(const format::ColumnBlock& block, size_t row,
                                            int32_t bucket_count) {
  const format::KeyEncoder& encoder = *router_.key_;
  if (find_key_fields(block, row) && encoder.encode(format::RowFormat::kIndexed, fields_, key_).ok())
    return format::bucket_of(encoder.encoding(), key_, bucket_count);
  for (const size_t position : encoder.positions()) values_.fields[position] = block.value(position, row);
  return router_.bucket(values_, bucket_count);
}

}  // namespace strom::client
