#include "client/row_router.h"

#include "format/bucketing.h"
#include "format/partition_check.h"
#include "model/partition.h"

namespace strom::client {

bool has_other_buckets(const model::TableInfo& table) {
  return table.has_bucket_key() && (table.bucket_count > 1 || table.is_rescaled()) &&
         table.path.database != model::kSystemDatabase &&
         format::bucket_key_encoding(table.options.lake_format) == format::KeyEncoding::kCompacted;
}

Result<RowRouter> RowRouter::make(const model::TableInfo& table) {
  RowRouter router;
  router.path_ = table.path;
  router.width_ = table.schema.columns().size();
  for (const std::string& key : table.partition_keys) {
    const auto position = table.schema.index_of(key);
    if (!position) {
      return make_error(ErrorCode::kInvalidTable, "partition key {} of {} is not a column", key, table.path);
    }
    router.partition_columns_.push_back({key, table.schema.columns()[*position].type, *position});
  }
  if (table.has_bucket_key()) {
    router.key_ = STROM_TRY(format::KeyEncoder::make(format::bucket_key_encoding(table.options.lake_format),
                                                     table.schema.row_type(), table.bucket_keys));
  }
  return router;
}

Status RowRouter::check_width(const format::RowValue& row) const {
  if (row.fields.size() == width_) return {};
  return make_error(ErrorCode::kCorruptRecord, "a row of {} has {} columns, found {}", path_, width_,
                    row.fields.size());
}

Result<std::string> RowRouter::partition(const format::RowValue& row) const {
  std::string name;
  for (const PartitionColumn& column : partition_columns_) {
    const auto value = format::partition_value_name(row.fields.at(column.position), column.type.root);
    if (!value) {
      return make_error(ErrorCode::kPartitionSpecInvalid, "partition column {} requires a value of type {}",
                        column.name, column.type);
    }
    if (const auto reason = model::invalid_new_name_reason(*value)) {
      return make_error(ErrorCode::kPartitionSpecInvalid, "invalid partition value '{}' in column {}: {}",
                        *value, column.name, *reason);
    }
    if (!name.empty()) name += model::kPartitionSeparator;
    name += *value;
  }
  return name;
}

Result<model::BucketId> RowRouter::bucket(const format::RowValue& row, int32_t bucket_count) const {
  const Buffer key = STROM_TRY(key_->encode(row));
  return format::bucket_of(key_->encoding(), key, bucket_count);
}

Result<std::optional<model::BucketId>> RowRouter::other_bucket(const format::RowValue& row,
                                                               int32_t bucket_count) const {
  // The other encodings have no trailing bytes, or use the standard hash function.
  if (key_->encoding() != format::KeyEncoding::kCompacted) return std::optional<model::BucketId>();
  const Buffer key = STROM_TRY(key_->encode(row));
  const model::BucketId other = STROM_TRY(format::fluss_bucket_with_unsigned_tail(key, bucket_count));
  return other != STROM_TRY(format::fluss_bucket(key, bucket_count)) ? std::optional(other) : std::nullopt;
}

}  // namespace strom::client
