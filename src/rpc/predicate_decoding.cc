#include "rpc/predicate_decoding.h"

#include <algorithm>
#include <utility>

#include "rpc/predicate_numbers.h"

namespace strom::rpc {

using format::Predicate;
using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

template <class... Args>
Error invalid_predicate(fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kUnknownServerError, format, std::forward<Args>(args)...);
}

// Fixed and variable lengths are one type for comparisons.
TypeRoot comparable_kind(TypeRoot root) {
  if (root == TypeRoot::kChar) return TypeRoot::kString;
  return root == TypeRoot::kBinary ? TypeRoot::kBytes : root;
}

template <class To>
Result<Value> narrow_literal(const DataType& type, int64_t number) {
  if (!std::in_range<To>(number)) return invalid_predicate("the literal {} is not a valid {}", number, type);
  return Value(static_cast<To>(number));
}

Result<Value> decimal_literal(const DataType& type, const proto::PbLiteralValue& message) {
  format::Decimal decimal{message.decimal_value(), type.precision, type.scale};
  if (message.has_decimal_bytes()) {
    decimal.unscaled = STROM_TRY(format::from_big_endian(as_bytes(message.decimal_bytes())));
  }
  return Value(decimal);
}

Result<Value> decode_literal(const DataType& type, const proto::PbLiteralValue& message) {
  if (message.is_null()) return Value();
  const auto number = static_cast<size_t>(message.literal_type());
  if (number >= kLiteralTypes.size() ||
      comparable_kind(kLiteralTypes[number]) != comparable_kind(type.root)) {
    return invalid_predicate("a literal with type ID {} for a column of type {}", message.literal_type(),
                             type);
  }
  switch (type.root) {
    case TypeRoot::kBoolean:
      return Value(message.boolean_value());
    case TypeRoot::kTinyInt:
      return narrow_literal<int8_t>(type, message.int_value());
    case TypeRoot::kSmallInt:
      return narrow_literal<int16_t>(type, message.int_value());
    case TypeRoot::kInteger:
    case TypeRoot::kTime:
      return Value(message.int_value());
    case TypeRoot::kDate:
      return narrow_literal<int32_t>(type, message.bigint_value());
    case TypeRoot::kBigInt:
      return Value(int64_t{message.bigint_value()});
    case TypeRoot::kFloat:
      return Value(message.float_value());
    case TypeRoot::kDouble:
      return Value(message.double_value());
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return Value(message.string_value());
    case TypeRoot::kDecimal:
      return decimal_literal(type, message);
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return Value(
          format::Timestamp{message.timestamp_millis_value(), message.timestamp_nano_of_millis_value()});
    default:
      return Value(Buffer(message.binary_value().begin(), message.binary_value().end()));
  }
}

Result<Predicate> decode_comparison(const proto::PbLeafPredicate& message, const model::Schema& schema) {
  auto column = std::ranges::find(schema.columns(), message.field_id(), &model::Column::id);
  if (column == schema.columns().end())
    return invalid_predicate("the schema has no column with ID {}", message.field_id());
  constexpr auto kLast = static_cast<int32_t>(format::Operator::kNotIn);
  if (message.function() < 0 || message.function() > kLast) {
    return invalid_predicate("invalid comparison function {}; valid values: 0 to {}", message.function(),
                             kLast);
  }
  std::vector<Value> literals;
  for (const auto& each : message.literals())
    literals.push_back(STROM_TRY(decode_literal(column->type, each)));
  return Predicate::compare(schema, static_cast<size_t>(column - schema.columns().begin()),
                            static_cast<format::Operator>(message.function()), std::move(literals));
}

}  // namespace

Result<Predicate> decode_predicate(const proto::PbPredicate& message, const model::Schema& schema) {
  if (message.type() == rpc::kLeafPredicate && message.has_leaf())
    return decode_comparison(message.leaf(), schema);
  if (message.type() != rpc::kCompoundPredicate || !message.has_compound()) {
    return invalid_predicate("a predicate of type {} has no body", message.type());
  }
  const int32_t function = message.compound().function();
  if (function != rpc::kAndFunction && function != rpc::kOrFunction) {
    return invalid_predicate("invalid compound predicate function {}", function);
  }
  std::vector<Predicate> parts;
  for (const auto& child : message.compound().children())
    parts.push_back(STROM_TRY(decode_predicate(child, schema)));
  return function == rpc::kAndFunction ? Predicate::all_of(std::move(parts))
                                       : Predicate::any_of(std::move(parts));
}

}  // namespace strom::rpc
