// TableKeys: what a client does with the keys of a primary-key table alone: it finds their partition and
// bucket, and encodes them as the servers store them. Keys are rows of columns(). Any thread. Format:
// docs/formats/key.md. Upstream counterparts: client/lookup/{PrimaryKeyLookuper,PrefixKeyLookuper}.
#pragma once

#include <string>
#include <vector>

#include "client/row_router.h"

namespace strom::client {

// For rows of `row_type`, which has the key's columns. kInvalidTable when they can't be encoded.
Result<format::KeyEncoder> primary_key_encoder(const model::TableInfo& table,
                                               const model::DataType& row_type);

class TableKeys {
 public:
  // kNonPrimaryKeyTable.
  static Result<TableKeys> whole(const model::TableInfo& table);
  // The beginnings of keys that have all rows of one bucket key together: that and the partition keys.
  // kInvalidTable when the bucket key is the whole key, or does not stand at its beginning.
  static Result<TableKeys> prefixes(const model::TableInfo& table);

  // In the order of the primary key.
  const std::vector<model::Column>& columns() const { return columns_; }

  // Errors of RowRouter and KeyEncoder; kCorruptRecord when the key has other columns.
  Result<std::string> partition(const format::RowValue& key) const;
  Result<model::BucketId> bucket(const format::RowValue& key, int32_t bucket_count) const {
    return router_.bucket(key, bucket_count);
  }
  Result<std::optional<model::BucketId>> other_bucket(const format::RowValue& key,
                                                      int32_t bucket_count) const {
    return router_.other_bucket(key, bucket_count);
  }
  Result<Buffer> encode(const format::RowValue& key) const { return encoder_.encode(key); }

 private:
  TableKeys(std::vector<model::Column> columns, RowRouter router, format::KeyEncoder encoder)
      : columns_(std::move(columns)), router_(std::move(router)), encoder_(std::move(encoder)) {}

  std::vector<model::Column> columns_;
  RowRouter router_;
  format::KeyEncoder encoder_;
};

}  // namespace strom::client
