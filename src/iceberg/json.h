// The JSON of table metadata and of Avro records. Its readers throw, so they are called only inside
// guarded(). Pure; any thread.
#pragma once

#include <stdexcept>

#include "json/object.h"

namespace strom::iceberg {

using Json = json::Sorted;
using json::guarded;
using json::Object;
using json::StringMap;

// Fails with kCorruptRecord unless `text` is a JSON object.
inline Result<Json> parse_json(std::string_view text) {
  Json json = STROM_TRY(json::parse(text));
  if (!json.is_object()) return make_error(ErrorCode::kCorruptRecord, "expected a JSON object");
  return json;
}

[[noreturn]] inline void throw_malformed(std::string_view member, std::string_view expected) {
  throw std::runtime_error(fmt::format("'{}': expected {}", member, expected));
}

}  // namespace strom::iceberg
