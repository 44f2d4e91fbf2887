// Dates and times as people write them: 2024-02-29, 13:45:07.123, 2024-02-29 13:45:07.123456. Any thread.
// Written down in docs/reference/command-line.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "format/row/value.h"

namespace strom::text {

std::string date_text(int32_t days);    // since 1970-01-01
std::string time_text(int32_t millis);  // of the day; a fraction only when there is one
// As precise as needed: in whole seconds, or with 3, 6 or 9 digits of the fraction. `zone` is appended.
std::string timestamp_text(const format::Timestamp& time, std::string_view zone = "");

// kCorruptRecord says what was expected. A timestamp has 'T' or a space between date and time, which may be
// missing; behind it a time zone as Z or +hh:mm, which only `with_zone` allows.
Result<int32_t> parse_date(std::string_view text);
Result<int32_t> parse_time(std::string_view text);
Result<format::Timestamp> parse_timestamp(std::string_view text, bool with_zone);

}  // namespace strom::text
