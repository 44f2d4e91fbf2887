// Object: typed access to the members of a JSON object or an Avro record. A null member counts as absent,
// and a value that is not an object has no members. Pure; any thread.
#pragma once

#include <map>
#include <vector>

#include "base/bytes.h"
#include "json/json.h"

namespace strom::json {

// Returns null if the member is absent.
template <class Value>
const Value& member(const Value& object, std::string_view name) {
  static const Value kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

// Returns an empty string unless the member is a string.
template <class Value>
std::string text_member(const Value& object, std::string_view name) {
  const Value& value = member(object, name);
  return value.is_string() ? value.template get<std::string>() : std::string();
}

// Returns -1 unless the member is an integer from 0 to INT32_MAX.
int32_t count_member(const Sorted& object, std::string_view name);

// Returns the content of a string, and any other value as JSON.
template <class Value>
std::string unquoted(const Value& value) {
  return value.is_string() ? value.template get<std::string>() : print(value);
}

struct Range {
  int64_t min = INT64_MIN;
  int64_t max = INT64_MAX;  // inclusive
};

using StringMap = std::map<std::string, std::string, std::less<>>;

// An error names the member. It never quotes a string value, which may be a secret.
template <class Value>
class BasicObject {
 public:
  using Name = std::string_view;
  using Names = std::initializer_list<Name>;

  // The first error becomes `status`, as kCorruptRecord, and reading continues with empty values. Both
  // arguments must outlive this object and those that it returns.
  BasicObject(const Value& object, Status& status) : object_(&object), status_(&status) {}
  // Errors are thrown, so use this only inside guarded().
  explicit BasicObject(const Value& object) : object_(&object) {}

  const Value& operator[](Name name) const { return member(*object_, name); }
  bool has(Name name) const { return !(*this)[name].is_null(); }
  const Value* find(Name name) const { return has(name) ? &(*this)[name] : nullptr; }

  // These fail if the member is absent.
  const Value& get(Name name) const;
  int64_t int64(Name name, Range range = {}) const { return required(name, optional_int64(name, range)); }
  int32_t int32(Name name, Range range = {}) const { return required(name, optional_int32(name, range)); }
  bool boolean(Name name) const { return required(name, optional_boolean(name)); }
  std::string text(Name name) const { return required(name, optional_text(name)); }
  std::string nonempty_text(Name name) const;
  Buffer bytes(Name name) const;

  // These return an empty value if the member is absent.
  std::optional<int64_t> optional_int64(Name name, Range range = {}) const;
  std::optional<int32_t> optional_int32(Name name, Range range = {}) const;
  std::optional<bool> optional_boolean(Name name) const;
  std::optional<std::string> optional_text(Name name) const;  // It also takes Avro bytes.
  const Value& array(Name name, std::string_view expected = "an array") const;
  std::vector<int64_t> int64s(Name name, Range range = {}) const;
  std::vector<int32_t> int32s(Name name) const;
  std::vector<std::string> texts(Name name) const;
  const Value::object_t& entries(Name name) const;
  StringMap strings(Name name) const;
  BasicObject object(Name name) const;
  std::vector<BasicObject> objects(Name name) const;

  // Fails if the object has any other member.
  void check_names(Names names) const;
  void reject(Name name, std::string_view reason) const;

 private:
  template <class T>
  T required(Name name, std::optional<T> value) const {
    if (!value) missing(name);
    return std::move(value).value_or(T());
  }
  void missing(Name name) const { fail(fmt::format("the field {}{} is required", path_, name)); }
  void fail(std::string message) const;
  bool expect(bool matches, Name name, const Value& value, std::string_view expected) const;
  const Value* typed(Name name, Value::value_t type, std::string_view expected) const;
  std::optional<int64_t> integer(Name name, const Value& value, Range range) const;
  BasicObject child(const Value& object, Name name) const;

  const Value* object_;
  Status* status_ = nullptr;
  std::string path_;  // such as "columns[2]."
};

using Object = BasicObject<Sorted>;
using OrderedObject = BasicObject<Ordered>;

// Turns an exception of an Object or of the JSON library into kCorruptRecord.
template <class Function>
auto guarded(std::string_view what, const Function& function) -> Result<decltype(function())> {
  try {
    return function();
  } catch (const std::exception& exception) {
    return make_error(ErrorCode::kCorruptRecord, "invalid {}: {}", what, exception.what());
  }
}

}  // namespace strom::json
