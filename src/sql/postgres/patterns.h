// The template patterns of to_char(), to_timestamp(), to_date() and to_number(). Errors are made by raised().
// Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "pgwire/datetime.h"

namespace strom::sql::postgres {

// `zone` is null for a timestamp without time zone, and for to_date().
Result<std::string> format_timestamp(int64_t micros, const pgwire::SessionZone* zone,
                                     std::string_view pattern);
Result<std::string> format_interval(pgwire::Interval interval, std::string_view pattern);
Result<int64_t> scan_timestamp(std::string_view text, std::string_view pattern,
                               const pgwire::SessionZone* zone);

// One part of a pattern for dates and times.
struct PatternPart {
  std::string_view field;    // in upper case; empty for literal text
  std::string_view written;  // the field as it was written, or the literal text
  bool is_compact = false;   // It has the prefix FM.
  char ordinal = 0;          // It has the suffix TH ('T') or th ('t').
};
// The result is valid until the thread's next call, which usually has the same pattern.
const std::vector<PatternPart>& pattern_parts(std::string_view pattern);

struct NumberPattern {
  struct Part {
    char kind;  // 9, 0, the point, the comma, S, M for MI, G for SG, or a double quote for text
    std::string text = {};
  };
  std::vector<Part> parts = {};
  size_t whole_digits = 0;
  size_t fraction_digits = 0;
  bool is_compact = false;

  static Result<NumberPattern> parse(std::string_view pattern);
  // Removes the further fraction digits, and the point if none remains.
  void limit_fraction(size_t digits);
  // `number` is canonical, and has `fraction_digits`.
  std::string format(std::string_view number) const;
  Result<std::string> scan(std::string_view text) const;
};

}  // namespace strom::sql::postgres
