// Parses the condition of a RecordFilter. Internal to this module. Pure; any thread.
#pragma once

#include "text/condition_syntax.h"

namespace strom::text {

Result<ConditionSyntax> parse_record_condition(std::string_view text);
// Returns nothing unless the whole text is a decimal number.
std::optional<long double> parse_record_number(const std::string& text);

}  // namespace strom::text
