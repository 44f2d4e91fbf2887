#include "coordinator/validation_kv.h"

#include "model/names.h"

namespace strom::coordinator {

namespace {

Status check_ttl_time_column(const model::TableOptions& options, const model::Schema& schema) {
  using model::TypeRoot;
  if (!options.kv_ttl_time_column) return {};
  if (!options.kv_ttl) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' needs '{}'; set that too", model::kKvTtlTimeColumnKey,
                      model::kKvTtlKey);
  }
  const model::Column* column = schema.find(*options.kv_ttl_time_column);
  if (column == nullptr) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' names the unknown column '{}'",
                      model::kKvTtlTimeColumnKey, *options.kv_ttl_time_column);
  }
  const TypeRoot root = column->type.root;
  if (root == TypeRoot::kBigInt || root == TypeRoot::kTimestamp || root == TypeRoot::kTimestampLtz) {
    if (!model::contains(schema.auto_increment_columns(), column->name)) return {};
    return make_error(ErrorCode::kInvalidConfig,
                      "TTL time column '{}' is an auto-increment column, expected one that holds a time",
                      column->name);
  }
  return make_error(ErrorCode::kInvalidConfig,
                    "TTL time column '{}' must be BIGINT (epoch milliseconds), TIMESTAMP or TIMESTAMP_LTZ, "
                    "found {}",
                    column->name, column->type);
}

}  // namespace

Status check_kv_options(const model::TableOptions& options, const model::TableDescriptor& table) {
  for (const std::string_view key : {model::kKvTtlKey, model::kKvTtlTimeColumnKey, model::kKvValueLayoutKey,
                                     model::kKvRejectMisroutedKeysKey}) {
    if (!table.has_primary_key() && table.properties.contains(key))
      return make_error(ErrorCode::kInvalidConfig, "'{}' is for primary-key tables only", key);
  }
  const int32_t layout = options.kv_value_layout.value_or(model::kPlainValueLayout);
  if (layout != model::kPlainValueLayout && layout != model::kTaggedValueLayout) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' must be 1 (plain) or 2 (tagged), found {}",
                      model::kKvValueLayoutKey, layout);
  }
  if (options.kv_ttl && *options.kv_ttl < Millis(1)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "'{}' must be at least 1 ms, found {} ms; omit it to keep rows forever",
                      model::kKvTtlKey, options.kv_ttl->count());
  }
  if (options.kv_ttl && layout != model::kTaggedValueLayout) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' must be 2 for a table with '{}', found {}; omit it",
                      model::kKvValueLayoutKey, model::kKvTtlKey, layout);
  }
  return check_ttl_time_column(options, table.schema);
}

}  // namespace strom::coordinator
