#include "ingest/database/key_types.h"

#include "ingest/target.h"
#include "model/schema_mapping.h"
#include "text/value_text.h"

namespace strom::ingest::database {

std::optional<model::DataType> substitute_key_type(const model::DataType& source) {
  using enum model::TypeRoot;
  switch (source.root) {
    case kBoolean:
    case kTinyInt:
    case kSmallInt:
      return model::DataType::integer();
    case kTimestampLtz:
      return model::DataType::timestamp(source.precision);
    case kFloat:
    case kDouble:
    case kArray:
      return model::DataType::string();
    default:
      return std::nullopt;
  }
}

bool is_key_substitute(const model::DataType& source, const model::DataType& target) {
  const std::optional<model::DataType> substitute = substitute_key_type(source);
  return substitute && model::same_value_type(*substitute, target);
}

void substitute_key(format::Value& value, const model::DataType& source) {
  if (value.is<bool>()) {
    value = int32_t{value.get<bool>() ? 1 : 0};
  } else if (value.is<int8_t>() || value.is<int16_t>()) {
    widen(value, model::DataType::integer());
  } else if (value.is<float>() || value.is<double>() || value.is<format::ArrayValue>()) {
    value = text::value_text(value, source);
  }
}

Status restore_key(format::Value& value, const model::DataType& source) {
  const std::optional<model::DataType> substitute = substitute_key_type(source);
  if (!substitute || value.is_null() || value.is<format::Timestamp>()) return {};
  value = STROM_TRY(text::parse_value(text::value_text(value, *substitute), source));
  return {};
}

Result<model::Schema> with_usable_key(const model::Schema& schema, model::LakeFormat format) {
  using enum model::TypeRoot;
  std::vector<model::Column> columns = schema.columns();
  const auto type_of = [&](const std::string& name) -> model::DataType& {
    return columns[*schema.index_of(name)].type;
  };
  bool has_bucket_key = false;
  for (const std::string& name : schema.primary_key()) {
    model::DataType& type = type_of(name);
    const bool floating = type.root == kFloat || type.root == kDouble;
    if (type.root == kArray || (floating && format == model::LakeFormat::kIceberg))
      type = *substitute_key_type(type);
    has_bucket_key = has_bucket_key || is_bucket_key_type(type, format);
  }
  if (schema.has_primary_key() && !has_bucket_key) {
    model::DataType& type = type_of(schema.primary_key().front());
    type = substitute_key_type(type).value_or(type);
  }
  return model::Schema::make({.columns = std::move(columns), .primary_key = schema.primary_key()});
}

}  // namespace strom::ingest::database
