// Parses and prints JSON of any origin, without exceptions or unbounded recursion. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/result.h"

namespace strom::json {

// The templates of this module are compiled for these two value types.
using Sorted = nlohmann::json;           // Members are sorted by name.
using Ordered = nlohmann::ordered_json;  // Members keep their order, and a lookup takes linear time.

struct ParseOptions {
  // The number of arrays and objects that may enclose a value. Copying, comparing and printing recurse.
  size_t max_depth = 1000;
  size_t max_members = SIZE_MAX;  // per object
  size_t max_values = SIZE_MAX;   // per document
  // Refuses a repeated member name. Otherwise its last value wins.
  bool unique_names = false;
  // Turns a number that is not a 64-bit integer into a binary value with its text, so that no digit is lost.
  bool keep_digits = false;
};

struct ParseError {
  enum class Kind : uint8_t { kSyntax, kTooDeep, kTooLarge, kRepeatedName };

  Kind kind;
  std::string detail = {};  // The repeated name, or a description of the syntax error that quotes the text.
  size_t position = 0;      // The number of bytes read up to a syntax error.
};

// Parses with the default options. The error is kCorruptRecord, and never quotes the text.
template <class Value = Sorted>
Result<Value> parse(std::string_view text);

// Returns null where parse() fails, for callers that check the value's type anyway.
template <class Value = Sorted>
Value parse_or_null(std::string_view text);

// Parses for callers that have their own limits and messages. After an error, `value` is null.
template <class Value>
std::optional<ParseError> parse_into(Value& value, std::string_view text, const ParseOptions& options);

struct PrintOptions {
  int indent = -1;     // Spaces per level; -1 prints one compact line.
  bool ascii = false;  // Escapes all other characters.
};

// Replaces bytes that are not UTF-8 with U+FFFD.
std::string print(const Sorted& value, PrintOptions options = {});
std::string print(const Ordered& value, PrintOptions options = {});

}  // namespace strom::json
