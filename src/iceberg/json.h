// Checked access to the JSON of table metadata and to Avro records. Accessors throw, so they are called only
// inside guarded(), which turns the exception into an error. Pure; any thread.
#pragma once

#include <cstdint>
#include <exception>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/result.h"

namespace strom::iceberg {

using Json = nlohmann::json;
using StringMap = std::map<std::string, std::string, std::less<>>;

// kCorruptRecord unless `text` is a JSON object.
Result<Json> parse_json(std::string_view text);
// Bytes that are not UTF-8 are replaced.
std::string dump_json(const Json& json);

[[noreturn]] void throw_malformed(std::string_view member, std::string_view expected);
int64_t as_int64(const Json& value, std::string_view name);
int32_t as_int32(const Json& value, std::string_view name);

// The members of an object. An absent member and a null one are the same.
class Members {
 public:
  explicit Members(const Json& object) : object_(object) {}

  const Json* find(const char* name) const;
  const Json& get(const char* name) const;
  int64_t int64(const char* name) const { return as_int64(get(name), name); }
  int32_t int32(const char* name) const { return as_int32(get(name), name); }
  std::optional<int64_t> optional_int64(const char* name) const;
  std::optional<int32_t> optional_int32(const char* name) const;
  bool boolean(const char* name) const;
  // A string, or Avro bytes.
  std::string text(const char* name) const;
  std::optional<std::string> optional_text(const char* name) const;
  // Empty if absent.
  const Json& array(const char* name) const;
  StringMap strings(const char* name) const;

 private:
  const Json& object_;
};

template <class Function>
auto guarded(std::string_view what, const Function& function) -> Result<decltype(function())> {
  try {
    return function();
  } catch (const std::exception& exception) {
    return make_error(ErrorCode::kCorruptRecord, "invalid {}: {}", what, exception.what());
  }
}

}  // namespace strom::iceberg
