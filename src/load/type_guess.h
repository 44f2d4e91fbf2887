// TypeGuess: the narrowest type that holds all texts of a column that were seen. One thread.
#pragma once

#include <optional>

#include "text/cell_text.h"

namespace strom::load {

class TypeGuess {
 public:
  void add_text(std::string_view text, const text::CellRules& rules);
  // A JSON string: never a number or a boolean.
  void add_string(std::string_view text, const text::CellRules& rules);
  // The result is the same as if the other's texts had been added.
  void merge(const TypeGuess& other);
  bool empty() const { return kinds_ == 0 && null_text_.empty(); }

  model::DataType type() const;
  // Returns the narrowest DECIMAL that holds the texts, if they are numbers and there is one.
  std::optional<model::DataType> exact_type() const;
  // Whether a number could not be read without an option that says what its comma or point means.
  bool has_unread_number() const { return !unread_number_.empty(); }
  // Whether a number had a comma that cannot separate thousands.
  bool has_decimal_comma() const { return has_decimal_comma_; }
  // Returns a value such as "1.500" if every point in this column of numbers could separate thousands.
  std::string ambiguous_point() const;
  // Returns a value such as "1.10" if this column of numbers also has a shorter fraction, as versions do.
  std::string padded_fraction() const;
  // Adds a warning for each option that could make the column something other than a STRING.
  void explain_string(std::string_view column, std::vector<std::string>& warnings) const;

 private:
  enum Kind : uint16_t {
    kBoolean = 1,
    kInteger = 2,
    kNumber = 4,
    kDate = 8,
    kTime = 16,
    kLocal = 32,
    kInstant = 64,
    kOther = 128,
    kUnreadNumber = 256,
    kUnreadDate = 512
  };
  // Adds a value that only STRING holds.
  void add_other(std::string_view text);
  // Once the type is STRING, values are only counted, until the column is clearly one of text.
  void count_only(std::string_view text, const text::CellRules& rules, bool is_string);
  bool is_clearly_text() const { return other_values_ > typed_values_ + kOtherValuesExamined; }
  bool add_number(std::string_view text, const text::CellRules& rules);
  void note_fraction(std::string_view text);
  bool add_unread_number(std::string_view text);
  bool add_unread_date(std::string_view text);
  bool add_time(std::string_view text, const text::CellRules& rules);
  model::DataType type_without_null_text() const;

  static constexpr uint64_t kOtherValuesExamined = 20;

  uint16_t kinds_ = 0;
  uint64_t typed_values_ = 0;
  uint64_t other_values_ = 0;
  std::string first_other_;
  std::string null_text_;
  size_t whole_digits_ = 0;
  size_t fraction_digits_ = 0;
  bool exact_as_double_ = true;
  bool finite_ = true;
  bool has_decimal_comma_ = false;
  bool has_decimal_point_ = false;  // A point was seen that cannot separate thousands.
  std::string grouping_point_;
  size_t shortest_fraction_ = SIZE_MAX;
  std::string padded_fraction_;  // This has the longest fraction that ends with a zero.
  std::string unread_number_;
  std::string unread_date_;
  std::string date_format_;  // This is empty until a date shows whether the day or the month is first.
  int32_t precision_ = 3;
  int32_t largest_precision_ = 9;  // Nanoseconds hold only the years 1678 to 2261.
};

}  // namespace strom::load
