#include "ingest/topic/column_fit.h"

#include "auth/crypto.h"
#include "base/display_text.h"
#include "ingest/topic/scalar.h"
#include "text/json_value.h"
#include "text/value_text.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

bool holds_text(const DataType& type) {
  return type.root == TypeRoot::kString || type.root == TypeRoot::kChar;
}

Status convert_each(std::vector<Value>& values, const DataType& from, const DataType& to) {
  for (Value& value : values) value = STROM_TRY(convert_to(std::move(value), from, to));
  return {};
}

}  // namespace

Result<Value> convert_to(Value value, const DataType& from, const DataType& to) {
  if (value.is_null() || fit_of(from, to) == Fit::kSame) return value;
  if (value.is<float>() && to.root == TypeRoot::kDouble) return Value(double{value.get<float>()});
  if (from.root == TypeRoot::kArray && to.root == from.root) {
    STROM_TRY(convert_each(value.get<format::ArrayValue>().elements, from.element(), to.element()));
    return value;
  }
  if (from.root == TypeRoot::kMap && to.root == from.root) {
    STROM_TRY(convert_each(value.get<format::MapValue>().keys, from.key(), to.key()));
    STROM_TRY(convert_each(value.get<format::MapValue>().values, from.value(), to.value()));
    return value;
  }
  const std::string text = text::value_text(value, from);
  Value converted = STROM_TRY(parse_exact(text, to));
  // The keys "7" and "007" must not become one.
  if (holds_text(from) && text::value_text(converted, to) != text)
    return make_error(kBadRecord, "expected {} in its canonical form, found '{}'", to, excerpt(text));
  return converted;
}

std::vector<Value> placeholder_values(const std::string& placeholder) {
  const Buffer bytes(placeholder.begin(), placeholder.end());
  std::vector<Value> values{placeholder, bytes, auth::to_base64(placeholder),
                            format::ArrayValue{{Value(bytes)}}};
  // Without a schema, a collection arrives as JSON text.
  const auto add = [&](Value collection, const DataType& type) {
    values.emplace_back(text::json_text(collection, type));
    values.push_back(std::move(collection));
  };
  const DataType strings = DataType::array(DataType::string());
  add(format::ArrayValue{{Value(placeholder)}}, strings);
  add(format::MapValue{{Value(placeholder)}, {Value(placeholder)}},
      DataType::map(DataType::string(), DataType::string()));
  // An array of UUIDs has the placeholder's name-based UUID, and an array of integers has its bytes.
  if (placeholder == kDefaultPlaceholder)
    add(format::ArrayValue{{Value("b68a35a7-17ad-35b3-af2a-ae46edb4545a")}}, strings);
  format::ArrayValue integers;
  format::ArrayValue longs;
  for (const uint8_t byte : bytes) {
    const int32_t number = byte < 0x80 ? byte : byte - 0x100;
    integers.elements.emplace_back(number);
    longs.elements.emplace_back(int64_t{number});
  }
  add(std::move(integers), DataType::array(DataType::integer()));
  values.emplace_back(std::move(longs));
  return values;
}

}  // namespace strom::ingest::topic
