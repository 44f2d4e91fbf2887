// JsonFields: reads the members of a JSON object or Avro record. The first member that is missing or has the
// wrong type becomes the status, and reading continues with empty values. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/result.h"

namespace strom::paimon {

using Json = nlohmann::json;

// Bounds on stored numbers that keep their sums from overflowing.
inline constexpr int64_t kMaxCount = int64_t{1} << 42;
inline constexpr int64_t kMaxId = int64_t{1} << 62;

class JsonFields {
 public:
  // Both arguments outlive the reader.
  JsonFields(const Json& object, Status& status) : object_(object), status_(status) {}

  // Null if absent.
  const Json& operator[](const char* name) const;
  bool has(const char* name) const { return !(*this)[name].is_null(); }
  JsonFields object(const char* name) const { return {(*this)[name], status_}; }

  int64_t integer(const char* name, int64_t min = -kMaxId, int64_t max = kMaxId) const;
  int32_t int32(const char* name, int32_t min = 0) const;
  std::optional<int64_t> optional_integer(const char* name) const;
  std::string text(const char* name) const;
  // A name without a directory.
  std::string file_name(const char* name) const;
  Buffer bytes(const char* name) const;
  // These are empty if the member is absent.
  const Json& array(const char* name) const;
  std::vector<std::string> texts(const char* name) const;
  std::map<std::string, std::string> text_map(const char* name) const;

  void fail(const char* name, std::string_view expected) const;

 private:
  const Json& object_;
  Status& status_;
};

bool is_file_name(std::string_view name);
Buffer json_bytes(const Json& json);

}  // namespace strom::paimon
