#include "json/object.h"

#include <algorithm>
#include <stdexcept>

#include <fmt/ranges.h>

#include "base/display_text.h"

namespace strom::json {

int32_t count_member(const Sorted& object, std::string_view name) {
  const Sorted& value = member(object, name);
  return value.is_number_unsigned() && value.get<uint64_t>() <= INT32_MAX ? value.get<int32_t>() : -1;
}

template <class Value>
void BasicObject<Value>::fail(std::string message) const {
  if (status_ == nullptr) throw std::runtime_error(message);
  if (status_->ok()) *status_ = Error{ErrorCode::kCorruptRecord, std::move(message)};
}

template <class Value>
void BasicObject<Value>::reject(Name name, std::string_view reason) const {
  fail(fmt::format("invalid field {}{}: {}", path_, name, reason));
}

template <class Value>
void BasicObject<Value>::check_names(Names names) const {
  for (const auto& item : object_->items()) {
    if (std::ranges::count(names, item.key()) > 0) continue;
    return fail(fmt::format("unknown field '{}{}'; valid fields: {}{}", path_, excerpt(item.key()),
                            fmt::join(names, ", "), names.size() == 0 ? "none" : ""));
  }
}

template <class Value>
bool BasicObject<Value>::expect(bool matches, Name name, const Value& value,
                                std::string_view expected) const {
  if (!matches) reject(name, fmt::format("expected {}, found a JSON {}", expected, value.type_name()));
  return matches;
}

template <class Value>
const Value* BasicObject<Value>::typed(Name name, Value::value_t type, std::string_view expected) const {
  const Value& value = (*this)[name];
  return !value.is_null() && expect(value.type() == type, name, value, expected) ? &value : nullptr;
}

template <class Value>
const Value& BasicObject<Value>::get(Name name) const {
  if (!has(name)) missing(name);
  return (*this)[name];
}

template <class Value>
std::optional<int64_t> BasicObject<Value>::integer(Name name, const Value& value, Range range) const {
  if (!expect(value.is_number(), name, value, "an integer")) return std::nullopt;
  if (value.is_number_unsigned() ? value.template get<uint64_t>() <= INT64_MAX : value.is_number_integer()) {
    const auto number = value.template get<int64_t>();
    if (number >= range.min && number <= range.max) return number;
  }
  reject(name,
         fmt::format("expected an integer from {} to {}, found {}", range.min, range.max, print(value)));
  return std::nullopt;
}

template <class Value>
std::optional<int64_t> BasicObject<Value>::optional_int64(Name name, Range range) const {
  const Value& value = (*this)[name];
  return value.is_null() ? std::nullopt : integer(name, value, range);
}

template <class Value>
std::optional<int32_t> BasicObject<Value>::optional_int32(Name name, Range range) const {
  return optional_int64(name,
                        {std::max<int64_t>(range.min, INT32_MIN), std::min<int64_t>(range.max, INT32_MAX)});
}

template <class Value>
std::optional<bool> BasicObject<Value>::optional_boolean(Name name) const {
  const Value* value = typed(name, Value::value_t::boolean, "true or false");
  return value == nullptr ? std::nullopt : std::optional(value->template get<bool>());
}

template <class Value>
std::optional<std::string> BasicObject<Value>::optional_text(Name name) const {
  const Value& value = (*this)[name];
  if (value.is_binary()) return std::string(value.get_binary().begin(), value.get_binary().end());
  if (value.is_null() || !expect(value.is_string(), name, value, "a string")) return std::nullopt;
  return unquoted(value);
}

template <class Value>
std::string BasicObject<Value>::nonempty_text(Name name) const {
  std::string value = text(name);
  if (value.empty()) missing(name);
  return value;
}

template <class Value>
Buffer BasicObject<Value>::bytes(Name name) const {
  const Value& value = get(name);
  if (!expect(value.is_binary(), name, value, "bytes")) return {};
  return static_cast<const Buffer&>(value.get_binary());
}

template <class Value>
const Value& BasicObject<Value>::array(Name name, std::string_view expected) const {
  static const Value kEmpty = Value::array();
  const Value* value = typed(name, Value::value_t::array, expected);
  return value == nullptr ? kEmpty : *value;
}

template <class Value>
std::vector<int64_t> BasicObject<Value>::int64s(Name name, Range range) const {
  std::vector<int64_t> list;
  for (const Value& item : array(name)) list.push_back(integer(name, item, range).value_or(0));
  return list;
}

template <class Value>
std::vector<int32_t> BasicObject<Value>::int32s(Name name) const {
  const std::vector<int64_t> list = int64s(name, {INT32_MIN, INT32_MAX});
  return {list.begin(), list.end()};
}

template <class Value>
std::vector<std::string> BasicObject<Value>::texts(Name name) const {
  std::vector<std::string> list;
  for (const Value& item : array(name, "an array of strings")) {
    if (expect(item.is_string(), name, item, "only strings")) list.push_back(unquoted(item));
  }
  return list;
}

template <class Value>
const Value::object_t& BasicObject<Value>::entries(Name name) const {
  static const Value kEmpty = Value::object();
  const Value* value = typed(name, Value::value_t::object, "an object");
  return (value == nullptr ? kEmpty : *value).template get_ref<const typename Value::object_t&>();
}

template <class Value>
StringMap BasicObject<Value>::strings(Name name) const {
  StringMap map;
  for (const auto& [key, value] : entries(name)) {
    if (expect(value.is_string(), key, value, "a string")) map.emplace(key, unquoted(value));
  }
  return map;
}

template <class Value>
BasicObject<Value> BasicObject<Value>::child(const Value& object, Name name) const {
  BasicObject nested = *this;
  nested.object_ = &object;
  nested.path_.append(name).push_back('.');
  return nested;
}

template <class Value>
BasicObject<Value> BasicObject<Value>::object(Name name) const {
  const Value& value = (*this)[name];
  expect(value.is_null() || value.is_object(), name, value, "an object");
  return child(value, name);
}

template <class Value>
std::vector<BasicObject<Value>> BasicObject<Value>::objects(Name name) const {
  std::vector<BasicObject> list;
  for (const Value& item : array(name, "an array of objects")) {
    if (!expect(item.is_object(), name, item, "only objects")) break;
    list.push_back(child(item, fmt::format("{}[{}]", name, list.size())));
  }
  return list;
}

template class BasicObject<Sorted>;
template class BasicObject<Ordered>;

}  // namespace strom::json
