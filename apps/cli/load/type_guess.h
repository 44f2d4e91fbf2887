// TypeGuess: the narrowest type that holds all texts of a column that were seen. One thread.
#pragma once

#include <optional>

#include "text/cell_text.h"

namespace strom::app {

class TypeGuess {
 public:
  void add_text(std::string_view text, const text::CellRules& rules);
  // A JSON string: never a number or a boolean.
  void add_string(std::string_view text, const text::CellRules& rules);
  // A value that only STRING holds.
  void add_other() { kinds_ |= kOther; }
  bool empty() const { return kinds_ == 0; }

  bool has_decimal_comma() const { return has_comma_; }
  model::DataType type() const;
  // A text such as "NA" that alone makes the column a STRING; empty if there is none.
  std::string null_text_in_the_way() const;

 private:
  enum Kind : uint16_t {
    kBoolean = 1,
    kInteger = 2,
    kNumber = 4,
    kDate = 8,
    kTime = 16,
    kLocal = 32,
    kInstant = 64,
    kOther = 128
  };
  bool add_number(std::string_view text, const text::CellRules& rules);
  bool add_time(std::string_view text, const text::CellRules& rules);
  model::DataType type_without_null_text() const;

  uint16_t kinds_ = 0;
  std::string null_text_;
  size_t whole_digits_ = 0;
  size_t fraction_digits_ = 0;
  bool exact_as_double_ = true;
  bool finite_ = true;
  bool has_comma_ = false;
  int32_t precision_ = 3;
  int32_t largest_precision_ = 9;  // Nanoseconds hold only the years 1678 to 2261.
};

}  // namespace strom::app
