// KeyRouter: the bucket that a primary key belongs in, as the Java client computes it. Clients choose the
// bucket; the server computes it only to notice keys that arrive elsewhere. Immutable; any thread. Format:
// docs/formats/bucketing.md.
#pragma once

#include <optional>
#include <span>

#include "format/key/key_encoder.h"
#include "model/table_info.h"

namespace strom::kv {

class KeyRouter {
 public:
  // `keys` encodes the table's primary key from rows of `row_type`, and outlives it.
  KeyRouter(const model::TableInfo& table, const model::DataType& row_type, const format::KeyEncoder& keys);

  // `fields`: the columns of the key's row; none for a delete. `scratch` saves an allocation per row.
  // Nothing if the key has no bucket, such as a malformed key of a delete.
  std::optional<model::BucketId> bucket_of(ByteView key, std::span<const format::FieldBytes> fields,
                                           int32_t bucket_count, Buffer& scratch) const;

 private:
  Result<ByteView> bucket_key(ByteView key, std::span<const format::FieldBytes> fields,
                              Buffer& scratch) const;

  const format::KeyEncoder& keys_;
  const format::RowFormat format_;
  const format::KeyEncoding encoding_;
  const bool is_primary_key_;  // the bucket key has the same bytes
  Result<format::KeyEncoder> from_row_;
  Result<format::KeyEncoder> from_key_;
};

}  // namespace strom::kv
