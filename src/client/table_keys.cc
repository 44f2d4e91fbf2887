#include "client/table_keys.h"

#include <algorithm>

#include "model/names.h"

namespace strom::client {

using format::KeyEncoder;
using format::KeyEncoding;

namespace {

Status expect_primary_key(const model::TableInfo& table) {
  if (table.has_primary_key()) return {};
  return make_error(ErrorCode::kNonPrimaryKeyTable,
                    "table {} has no primary key: it supports scans but not lookups", table.path);
}

Result<KeyEncoding> stored_key_encoding(const model::TableInfo& table) {
  const auto physical = model::physical_primary_key(table.schema, table.partition_keys);
  return format::primary_key_encoding({.lake = table.options.lake_format,
                                       .kv_format_version = table.options.kv_format_version.value_or(1),
                                       .default_bucket_key = table.bucket_keys == physical});
}

// The table as if it had these columns only.
Result<model::TableInfo> narrowed(const model::TableInfo& table, const std::vector<std::string>& names) {
  model::Schema::Parts parts;
  for (const std::string& name : names) parts.columns.push_back(*table.schema.find(name));
  model::TableInfo narrow = table;
  narrow.schema = STROM_TRY(model::Schema::make(std::move(parts)));
  return narrow;
}

}  // namespace

Result<KeyEncoder> primary_key_encoder(const model::TableInfo& table, const model::DataType& row_type) {
  return KeyEncoder::make(STROM_TRY(stored_key_encoding(table)), row_type,
                          model::physical_primary_key(table.schema, table.partition_keys));
}

Result<TableKeys> TableKeys::whole(const model::TableInfo& table) {
  STROM_TRY(expect_primary_key(table));
  const model::TableInfo keys = STROM_TRY(narrowed(table, table.schema.primary_key()));
  return TableKeys(keys.schema.columns(), STROM_TRY(RowRouter::make(keys)),
                   STROM_TRY(primary_key_encoder(table, keys.schema.row_type())));
}

Result<TableKeys> TableKeys::prefixes(const model::TableInfo& table) {
  STROM_TRY(expect_primary_key(table));
  const auto physical = model::physical_primary_key(table.schema, table.partition_keys);
  const KeyEncoding encoding = STROM_TRY(stored_key_encoding(table));
  const auto& bucket_key = table.bucket_keys;
  const bool begins = bucket_key.size() < physical.size() &&
                      std::equal(bucket_key.begin(), bucket_key.end(), physical.begin());
  if (!begins || encoding != KeyEncoding::kCompacted) {
    return make_error(ErrorCode::kInvalidTable,
                      "table {} does not support prefix lookup: the bucket key must be a prefix of the "
                      "primary key {}, found {}",
                      table.path, model::print_names(physical), model::print_names(bucket_key));
  }
  std::vector<std::string> names;
  for (const std::string& name : table.schema.primary_key()) {
    if (model::contains(table.partition_keys, name) || model::contains(bucket_key, name))
      names.push_back(name);
  }
  const model::TableInfo keys = STROM_TRY(narrowed(table, names));
  return TableKeys(keys.schema.columns(), STROM_TRY(RowRouter::make(keys)),
                   STROM_TRY(KeyEncoder::make(encoding, keys.schema.row_type(), bucket_key)));
}

Result<std::string> TableKeys::partition(const format::RowValue& key) const {
  STROM_TRY(router_.check_width(key));
  return router_.partition(key);
}

}  // namespace strom::client
