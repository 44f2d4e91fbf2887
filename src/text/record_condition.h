// The parsed form of a RecordFilter. Internal to this module. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/result.h"

namespace strom::text {

// A member's name, or an item's index, which counts from the end if it is negative.
using PathStep = std::variant<std::string, int32_t>;

struct RecordCondition {
  enum class Kind : uint8_t { kAll, kAny, kNot, kIsNull, kLike, kCompare };

  Kind kind = Kind::kAll;
  std::vector<RecordCondition> parts = {};
  size_t column = 0;
  std::vector<PathStep> path = {};
  std::string text = {};                             // the literal or the pattern
  std::optional<long double> number = std::nullopt;  // of a literal that is compared as a number
  bool ignores_case = false;
  // The result of a comparison, by how the record's text relates to the literal.
  bool if_less = false;
  bool if_equal = false;
  bool if_greater = false;
};

Result<RecordCondition> parse_record_condition(std::string_view text);
// Returns nothing unless the whole text is a decimal number.
std::optional<long double> parse_record_number(const std::string& text);

}  // namespace strom::text
