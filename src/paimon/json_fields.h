// What the JSON documents and Avro records of a table share. Pure; any thread.
#pragma once

#include "json/object.h"

namespace strom::paimon {

using Json = json::Sorted;

// Bounds on stored numbers that keep their sums from overflowing.
inline constexpr int64_t kMaxCount = int64_t{1} << 42;
inline constexpr int64_t kMaxId = int64_t{1} << 62;
inline constexpr json::Range kCounts{0, kMaxCount};
inline constexpr json::Range kIds{0, kMaxId};
inline constexpr json::Range kNumbers{-kMaxId, kMaxId};
inline constexpr json::Range kIndexes{0, INT32_MAX - 1};

inline bool is_file_name(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && !name.contains('/') && !name.contains('\0');
}

inline std::string file_name_in(const json::Object& object, std::string_view member) {
  std::string name = object.text(member);
  if (!is_file_name(name)) object.reject(member, "expected a file name without a directory");
  return name;
}

inline Buffer json_bytes(const Json& json) {
  const std::string text = json::print(json, {.indent = 2});
  return {text.begin(), text.end()};
}

}  // namespace strom::paimon
