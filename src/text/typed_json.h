// TypedJson: the one JSON form of values in /api/v2, which the loader reads back exactly. It differs from
// json_value.h in the T of timestamps, and builds no document. Not shared between threads. Written down in
// docs/reference/http-api.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::text {

// Returns the text of a value that is neither null nor nested. A timestamp may be given as its text.
std::string typed_text(const format::Value& value, const model::DataType& type);

class TypedJson {
 public:
  // With `quote_bigints`, 64-bit integers are strings, which JavaScript does not round.
  explicit TypedJson(bool quote_bigints = false) : quote_bigints_(quote_bigints) {}

  void append(std::string& out, const format::Value& value, const model::DataType& type);
  void append_string(std::string& out, std::string_view text);
  void append_strings(std::string& out, const std::vector<std::string>& texts);
  // `digits` is an integer of 64 bits or more.
  void append_bigint(std::string& out, std::string_view digits) const;

  // Adds a warning if a string so far was not UTF-8, and so could not be written exactly.
  void add_warnings(std::vector<std::string>& warnings) const;

 private:
  void append_nested(std::string& out, const format::Value& value, const model::DataType& type);

  bool quote_bigints_;
  bool replaced_bytes_ = false;
};

}  // namespace strom::text
