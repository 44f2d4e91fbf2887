// to_timestamp() and to_date().
#include <algorithm>
#include <map>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "pgwire/calendar.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/patterns.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

bool is_alphanumeric(char c) {
  return (c >= '0' && c <= '9') || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
}

// The number of digits of a field, or 0 for a word.
size_t field_width(std::string_view field) {
  if (lists_word("YYYY IYYY", field)) return 4;
  if (lists_word("DDD MS", field)) return 3;
  if (field == "US") return 6;
  if (field.starts_with("FF")) return static_cast<size_t>(field[2] - '0');
  if (lists_word("D ID Q", field)) return 1;
  if (field == "J") return 7;
  return lists_word("YY MM DD HH HH12 HH24 MI SS IW TZH TZM", field) ? 2 : 0;
}

class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : text_(text), rest_(text) {}

  // Missing fields at the end keep their defaults, and text after the pattern is ignored.
  Status scan(const std::vector<PatternPart>& parts) {
    for (size_t i = 0; i < parts.size() && !rest_.empty(); ++i) {
      const PatternPart& part = parts[i];
      if (part.field.empty()) {
        // A separator matches any one separator or none, and a letter matches any character.
        if (is_alphanumeric(part.written.front()) || !is_alphanumeric(rest_.front()))
          rest_.remove_prefix(std::max<size_t>(first_character(rest_).size, 1));
        continue;
      }
      rest_.remove_prefix(std::min(rest_.find_first_not_of(' '), rest_.size()));
      const bool is_packed = !part.is_compact && i + 1 < parts.size() && field_width(parts[i + 1].field) > 0;
      STROM_TRY(field_width(part.field) > 0 ? read_number(part.field, is_packed) : read_word(part.field));
      if (part.ordinal != 0) rest_.remove_prefix(std::min<size_t>(2, rest_.size()));
    }
    return {};
  }

  Result<int64_t> micros(const pgwire::SessionZone* zone) const {
    int64_t hour = value("HH24", value("HH", 0));
    if (fields_.contains("HH") && (hour < 1 || hour > 12))
      return raised("22007", fmt::format("hour \"{}\" is invalid for the 12-hour clock", hour));
    if (fields_.contains("HH") || fields_.contains("PM")) hour = hour % 12 + 12 * value("PM", 0);
    const std::optional<int64_t> day = days();
    if (!day || *day < pgwire::kFirstDay || *day > pgwire::kLastTimestampDay || hour > 23 ||
        value("MI", 0) > 59 || value("SS", 0) > 59 || value("TZH", 0) > 15 || value("TZM", 0) > 59)
      return raised("22008", fmt::format("date/time field value out of range: \"{}\"", excerpt(text_)));
    int64_t seconds = *day * 86'400 + hour * 3600 + value("MI", 0) * 60 + value("SS", 0);
    if (zone != nullptr)
      seconds -= fields_.contains("TZH") || fields_.contains("TZM")
                     ? zone_sign_ * (value("TZH", 0) * 3600 + value("TZM", 0) * 60)
                     : zone->offset_of_local(seconds);
    return seconds * pgwire::kSecondMicros + value("US", 0);
  }

 private:
  int64_t value(std::string_view field, int64_t absent) const {
    const auto found = fields_.find(field);
    return found != fields_.end() ? found->second : absent;
  }

  std::optional<int64_t> days() const {
    if (fields_.contains("J")) return value("J", 0) + pgwire::kFirstDay;
    int64_t year = value("YYYY", value("IYYY", 0));
    if (value("BC", 0) != 0) year = 1 - year;
    if (fields_.contains("IW")) {
      const int64_t weekday = (value("DAY", 1) + 6) % 7 + 1;
      const int64_t fourth = pgwire::days_of({year, 1, 4});  // It is always in the first week.
      return fourth - pgwire::floor_modulo(fourth + 3, 7) + (value("IW", 1) - 1) * 7 + value("ID", weekday) -
             1;
    }
    if (fields_.contains("DDD")) {
      const int64_t day = pgwire::days_of({year, 1, 1}) + value("DDD", 1) - 1;
      return pgwire::civil_date(day).year == year ? std::optional(day) : std::nullopt;
    }
    const pgwire::CivilDate date{year, std::max<int64_t>(value("MM", 1), 1),
                                 std::max<int64_t>(value("DD", 1), 1)};
    return pgwire::is_valid(date) ? std::optional(pgwire::days_of(date)) : std::nullopt;
  }

  Error invalid(std::string_view field) const {
    return raised("22007",
                  fmt::format("invalid value \"{}\" for \"{}\"", excerpt(utf8_prefix(rest_, 20)), field));
  }

  Status read_number(std::string_view field, bool is_packed) {
    if (field == "TZH") {
      const bool has_sign = rest_.starts_with('-') || rest_.starts_with('+');
      zone_sign_ = rest_.starts_with('-') ? -1 : 1;
      rest_.remove_prefix(has_sign ? 1 : 0);
    }
    std::string digits(rest_.substr(
        0, std::min(rest_.find_first_not_of("0123456789"), is_packed ? field_width(field) : rest_.size())));
    const size_t length = digits.size();
    const bool is_fraction = lists_word("MS US", field) || field.starts_with("FF");
    if (is_fraction && length > 0 && length <= field_width(field)) digits.resize(6, '0');
    const auto number = parse_integer<int32_t>(digits);
    if (!number || (is_fraction && length > field_width(field))) return invalid(field);
    rest_.remove_prefix(length);
    const int32_t century = field != "YY" || length > 2 ? 0 : *number < 70 ? 2000 : 1900;
    if (is_fraction) fields_["US"] += *number;
    if (!is_fraction) fields_[field == "YY" ? "YYYY" : field == "HH12" ? "HH" : field] = *number + century;
    return {};
  }

  // Takes one of the words, or of their first three letters, and stores its index plus `first`.
  Status read_one_of(std::string_view field, std::span<const std::string_view> words, bool is_short,
                     int64_t first) {
    for (size_t i = 0; i < words.size(); ++i) {
      const std::string_view word = is_short ? words[i].substr(0, 3) : words[i];
      if (!equal_ignoring_case(rest_.substr(0, word.size()), word)) continue;
      rest_.remove_prefix(word.size());
      fields_[field] = first + static_cast<int64_t>(i);
      return {};
    }
    return invalid(field);
  }

  Status read_word(std::string_view field) {
    constexpr std::string_view kPairs[] = {"AM", "PM", "A.M.", "P.M.", "AD", "BC", "A.D.", "B.C."};
    if (lists_word("MONTH MON", field)) return read_one_of("MM", pgwire::kMonthNames, field == "MON", 1);
    if (lists_word("DAY DY", field)) return read_one_of("DAY", pgwire::kWeekdayNames, field == "DY", 0);
    const auto index = static_cast<size_t>(std::ranges::find(kPairs, field) - kPairs);
    if (index == std::size(kPairs))
      return raised("0A000", fmt::format("the pattern {} is not supported for input", field));
    return read_one_of(index < 4 ? "PM" : "BC", std::span(kPairs).subspan(index - index % 2, 2), false, 0);
  }

  const std::string_view text_;
  std::string_view rest_;
  std::map<std::string_view, int64_t> fields_;
  int64_t zone_sign_ = 1;
};

}  // namespace

Result<int64_t> scan_timestamp(std::string_view text, std::string_view pattern,
                               const pgwire::SessionZone* zone) {
  TimeScanner scanner(text);
  STROM_TRY(scanner.scan(pattern_parts(pattern)));
  return scanner.micros(zone);
}

}  // namespace strom::sql::postgres
