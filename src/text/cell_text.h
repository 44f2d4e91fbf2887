// Values as other programs write them into files: the forms of value_text.h, and others that have only one
// meaning. Pure. Written down in docs/guides/loading-files.md.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "format/row/value.h"
#include "model/data_type.h"

namespace strom::text {

struct CellRules {
  std::vector<std::string> nulls;  // texts that mean null
  bool decimal_comma = false;
  bool thousands_comma = false;
  std::string date_format;  // for strptime
  std::string epoch_unit;   // s, ms, us or ns: numbers in timestamp columns count these
  bool typed = false;       // the text is a number of a typed file, so it follows no locale

  // The rules for such numbers.
  CellRules for_typed() const { return {.epoch_unit = epoch_unit, .typed = true}; }
};

std::string_view trim_spaces(std::string_view text);
bool is_common_null_text(std::string_view text);

// Null if the text is blank and the type is not text. kCorruptRecord names the option that would resolve an
// ambiguous value. Sets `rounded` if a TIME had digits below a millisecond.
Result<format::Value> parse_cell(std::string_view text, const model::DataType& type, const CellRules& rules,
                                 bool& rounded);

// A number with a decimal point and without digit grouping; otherwise unchecked. number_cell.cc
Result<std::string> normalize_number(std::string_view text, const CellRules& rules);
// "1.50E+2" as "150"; nullopt if it is no number or has an extreme exponent.
std::optional<std::string> plain_digits(std::string_view number);
// Whether the text is a number such as 007 or -01.5, whose first zero is not stored.
bool has_leading_zero(std::string_view text);
// Visits each such number in a cell, with a reference to the part of `type` that stores it.
void for_each_lost_zero(std::string_view text, const model::DataType& type,
                        const std::function<void(std::string_view, const model::DataType&)>& visit);
// Returns advice if the text, such as 1.500 or 1.23457E+15, may be a grouped or rounded integer. Otherwise
// the result is empty.
std::string_view doubt_about_integer(std::string_view text, const CellRules& rules);
Result<format::Value> parse_number_cell(std::string_view text, const model::DataType& type,
                                        const CellRules& rules);
// DATE, TIME and the timestamps. time_cell.cc
Result<format::Value> parse_time_cell(std::string_view text, const model::DataType& type,
                                      const CellRules& rules, bool& rounded);

// "expected TYPE, found 'text'", and the advice if there is any.
Error unexpected_cell(std::string_view text, const model::DataType& type, std::string_view advice = "");

}  // namespace strom::text
