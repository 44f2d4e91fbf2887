#include "format/row/row_converter.h"

#include "format/row/field_values.h"

namespace strom::format {

using model::DataType;
using model::TypeRoot;

namespace {

std::optional<int64_t> narrow_integer(const Value& value) {
  if (const auto* tiny = value.get_if<int8_t>()) return *tiny;
  if (const auto* small = value.get_if<int16_t>()) return *small;
  if (const auto* integer = value.get_if<int32_t>()) return *integer;
  return std::nullopt;
}

}  // namespace

Value widen_value(Value value, const DataType& to) {
  if (const auto integer = narrow_integer(value)) {
    if (to.root == TypeRoot::kSmallInt) return static_cast<int16_t>(*integer);
    if (to.root == TypeRoot::kInteger) return static_cast<int32_t>(*integer);
    if (to.root == TypeRoot::kBigInt) return *integer;
  }
  if (value.is<float>() && to.root == TypeRoot::kDouble) return static_cast<double>(value.get<float>());
  if (value.is<Decimal>()) value.get<Decimal>().precision = to.precision;
  return value;
}

Result<FieldBytes> widen_field(RowFormat format, const DataType& from, const DataType& to, FieldBytes field,
                               Buffer& scratch) {
  if (from.root == TypeRoot::kChar) return FieldBytes::of(text_value(format, from, field));
  if (from.root == TypeRoot::kBinary) return field;
  if (from.root == TypeRoot::kDecimal)
    return encode_decimal(format, to, STROM_TRY(decimal_value(format, from, field)), scratch);
  return encode_field(format, to, widen_value(STROM_TRY(field_value(format, from, field)), to), scratch);
}

Result<RowConverter> RowConverter::make(RowFormat format, const DataType& from, const DataType& to) {
  RowConverter converter(format, from, to);
  converter.sources_ = STROM_TRY(model::map_columns(from, to));
  converter.identity_ = from.fields.size() == to.fields.size();
  for (size_t i = 0; i < to.fields.size(); ++i) {
    const model::ColumnSource& source = converter.sources_[i];
    if (source.index != i || source.widened) converter.identity_ = false;
    if (source.index && source.widened) {
      converter.widenings_.push_back(
          {.index = i, .from = from.fields[*source.index].type, .to = to.fields[i].type});
    }
  }
  return converter;
}

Result<std::span<const FieldBytes>> RowConverter::fields(ByteView row, Scratch& scratch) const {
  scratch.source.resize(from_.arity());
  scratch.target.resize(to_.arity());
  STROM_TRY(from_.split(row, scratch.source));
  for (size_t i = 0; i < sources_.size(); ++i) {
    const std::optional<size_t>& index = sources_[i].index;
    scratch.target[i] = index ? scratch.source[*index] : FieldBytes{};
  }
  if (scratch.widened.size() < widenings_.size()) scratch.widened.resize(widenings_.size());
  for (size_t i = 0; i < widenings_.size(); ++i) {
    const Widening& widening = widenings_[i];
    FieldBytes& field = scratch.target[widening.index];
    if (field.is_null()) continue;
    field = STROM_TRY(widen_field(to_.format(), widening.from, widening.to, field, scratch.widened[i]));
  }
  return std::span<const FieldBytes>(scratch.target);
}

Status RowConverter::convert(ByteView row, Scratch& scratch, Buffer& out) const {
  const std::span<const FieldBytes> converted = STROM_TRY(fields(row, scratch));
  const size_t start = out.size();
  out.resize(start + to_.joined_size(converted));
  to_.join(converted, MutableBytes(out).subspan(start));
  return {};
}

}  // namespace strom::format
