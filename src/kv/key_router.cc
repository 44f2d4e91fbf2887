#include "kv/key_router.h"

namespace strom::kv {

KeyRouter::KeyRouter(const model::TableInfo& table, const model::DataType& row_type,
                     const format::KeyEncoder& keys)
    : keys_(keys),
      format_(format::row_format(table.options.kv_format)),
      encoding_(format::bucket_key_encoding(table.options.lake_format)),
      is_primary_key_(encoding_ == keys.encoding() &&
                      table.bucket_keys == model::physical_primary_key(table.schema, table.partition_keys)),
      from_row_(format::KeyEncoder::make(encoding_, row_type, table.bucket_keys)),
      from_key_(format::KeyEncoder::make(encoding_, keys.key_type(), table.bucket_keys)) {}

Result<ByteView> KeyRouter::bucket_key(ByteView key, std::span<const format::FieldBytes> fields,
                                       Buffer& scratch) const {
  if (is_primary_key_) return key;
  const Result<format::KeyEncoder>& encoder = fields.empty() ? from_key_ : from_row_;
  if (!encoder.ok()) return encoder.error();
  if (fields.empty()) {
    scratch = STROM_TRY(encoder->encode(STROM_TRY(keys_.decode(key))));
  } else {
    STROM_TRY(encoder->encode(format_, fields, scratch));
  }
  return ByteView(scratch);
}

std::optional<model::BucketId> KeyRouter::bucket_of(ByteView key, std::span<const format::FieldBytes> fields,
                                                    int32_t bucket_count, Buffer& scratch) const {
  const Result<ByteView> bytes = bucket_key(key, fields, scratch);
  if (!bytes.ok()) return std::nullopt;
  const Result<model::BucketId> bucket = format::bucket_of(encoding_, *bytes, bucket_count);
  return bucket.ok() ? std::optional(*bucket) : std::nullopt;
}

}  // namespace strom::kv
