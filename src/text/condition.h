// Conditions on the rows of a table as people write them:
//     city = 'Berlin' AND (fare > 10.50 OR note IS NULL) AND NOT id IN (1, 2)
// Values are those of value_text.h, text in 'quotes', others in quotes when they have spaces. Any thread.
// Written down in docs/reference/command-line.md.
#pragma once

#include <string_view>

#include "base/result.h"
#include "format/predicate.h"

namespace strom::text {

// kInvalidConfig says what was expected at which character.
Result<format::Predicate> parse_condition(std::string_view text, const model::Schema& schema);

}  // namespace strom::text
