// to_char() for dates, times and intervals.
#include <algorithm>
#include <optional>

#include "base/strings.h"
#include "pgwire/calendar.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/patterns.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

// A field comes before those that are its prefixes.
constexpr std::string_view kPatternFields[] = {
    "HH24", "HH12", "HH",    "MI",  "SSSSS", "SSSS", "SS",   "MS",   "US",    "FF1",  "FF2",
    "FF3",  "FF4",  "FF5",   "FF6", "AM",    "PM",   "A.M.", "P.M.", "Y,YYY", "YYYY", "YYY",
    "YY",   "Y",    "IYYY",  "IYY", "IY",    "IDDD", "ID",   "IW",   "I",     "BC",   "AD",
    "B.C.", "A.D.", "MONTH", "MON", "MM",    "DAY",  "DY",   "DDD",  "DD",    "D",    "WW",
    "W",    "CC",   "J",     "Q",   "RM",    "TZH",  "TZM",  "TZ",   "OF"};

// A field is in upper or in lower case, and a name may also have a capital.
std::string_view field_at(std::string_view rest) {
  for (const std::string_view field : kPatternFields) {
    const std::string_view written = rest.substr(0, field.size());
    if (!equal_ignoring_case(written, field)) continue;
    if (written == field || written == to_lower(field)) return field;
    if (lists_word("Month Mon Day Dy", written)) return field;
  }
  return {};
}

struct TimeFields {
  pgwire::CivilDate date = {};
  int64_t clock = 0;                           // The hours of an interval may exceed a day, or be negative.
  std::optional<int64_t> days = std::nullopt;  // since 1970; an interval has none
  const pgwire::SessionZone* zone = nullptr;
  int32_t offset = 0;
};

struct FieldNumber {
  int64_t value;
  int width;
};

std::optional<FieldNumber> clock_number(std::string_view field, int64_t clock) {
  const int64_t hours = clock / pgwire::kHourMicros;
  if (field == "HH24") return FieldNumber{hours, 2};
  if (field.starts_with("HH")) return FieldNumber{hours % 12 == 0 ? 12 : hours % 12, 2};
  if (field == "MI") return FieldNumber{clock / pgwire::kMinuteMicros % 60, 2};
  if (field == "SS") return FieldNumber{clock / pgwire::kSecondMicros % 60, 2};
  if (field.starts_with("SSSS")) return FieldNumber{clock / pgwire::kSecondMicros, 1};
  const int digits = field == "MS" ? 3 : field == "US" ? 6 : field.starts_with("FF") ? field[2] - '0' : 0;
  if (digits == 0) return std::nullopt;
  int64_t fraction = clock % pgwire::kSecondMicros;
  for (int i = digits; i < 6; ++i) fraction /= 10;
  return FieldNumber{fraction, digits};
}

FieldNumber year_number(int64_t year, size_t digits) {
  constexpr int64_t kLimits[] = {0, 10, 100, 1000};
  return {digits < 4 ? year % kLimits[digits] : year, static_cast<int>(digits)};
}

std::optional<FieldNumber> date_number(std::string_view field, const TimeFields& time) {
  const pgwire::CivilDate& date = time.date;
  const auto shown = [&](int64_t year) { return year <= 0 && time.days ? 1 - year : year; };
  if (lists_word("YYYY YYY YY Y", field)) return year_number(shown(date.year), field.size());
  if (field == "MM") return FieldNumber{date.month, 2};
  if (field == "DD") return FieldNumber{date.day, 2};
  if (!time.days) return std::nullopt;
  const int64_t weekday = pgwire::floor_modulo(*time.days + 3, 7);  // Monday is 0.
  const int64_t day_of_year = *time.days - pgwire::days_of({date.year, 1, 1});
  // An ISO week belongs to the year of its Thursday.
  const int64_t thursday = *time.days - weekday + 3;
  const int64_t iso_year = pgwire::civil_date(thursday).year;
  const int64_t iso_week = (thursday - pgwire::days_of({iso_year, 1, 1})) / 7;
  if (lists_word("IYYY IYY IY I", field)) return year_number(shown(iso_year), field.size());
  const std::pair<std::string_view, FieldNumber> numbers[] = {
      {"DDD", {day_of_year + 1, 3}},
      {"IDDD", {iso_week * 7 + weekday + 1, 3}},
      {"D", {(weekday + 1) % 7 + 1, 1}},
      {"ID", {weekday + 1, 1}},
      {"W", {(date.day - 1) / 7 + 1, 1}},
      {"WW", {day_of_year / 7 + 1, 2}},
      {"IW", {iso_week + 1, 2}},
      {"CC", {date.year > 0 ? (date.year + 99) / 100 : date.year / 100 - 1, 2}},
      {"J", {*time.days - pgwire::kFirstDay, 1}},
      {"Q", {(date.month + 2) / 3, 1}}};
  for (const auto& [name, number] : numbers) {
    if (name == field) return number;
  }
  return std::nullopt;
}

std::string number_text(const PatternPart& part, FieldNumber number) {
  const bool is_fraction = lists_word("MS US", part.field) || part.field.starts_with("FF");
  const int width = part.is_compact && !is_fraction ? 1 : number.width + (number.value < 0 ? 1 : 0);
  std::string text = fmt::format("{:0{}}", number.value, width);
  if (part.ordinal == 0) return text;
  const int64_t last = std::abs(number.value) % 100 / 10 == 1 ? 0 : std::abs(number.value) % 10;
  const std::string_view suffix = last == 1 ? "st" : last == 2 ? "nd" : last == 3 ? "rd" : "th";
  return text + (part.ordinal == 'T' ? to_upper(suffix) : std::string(suffix));
}

Result<std::string> zone_text(std::string_view field, const TimeFields& time) {
  std::string offset;
  pgwire::append_offset(offset, time.offset - time.offset % 60, field != "OF");
  if (field != "TZ")
    return field == "OF" ? offset : field == "TZH" ? offset.substr(0, 3) : offset.substr(4, 2);
  if (time.zone == nullptr) return std::string();
  if (lists_word("UTC Etc/UTC", time.zone->name())) return std::string("UTC");
  return raised("0A000", "the pattern TZ is supported only in the time zone UTC; use OF");
}

Result<std::string> field_word(const PatternPart& part, const TimeFields& time) {
  constexpr std::string_view kRomanMonths[] = {"I",   "II",   "III", "IV", "V",  "VI",
                                               "VII", "VIII", "IX",  "X",  "XI", "XII"};
  const std::string_view field = part.field;
  const bool has_dots = field.contains('.');
  if (lists_word("AM PM A.M. P.M.", field))
    return std::string(time.clock / pgwire::kHourMicros % 24 >= 12 ? (has_dots ? "P.M." : "PM")
                                                                   : (has_dots ? "A.M." : "AM"));
  if (!time.days)
    return raised("22007", fmt::format("the pattern {} is not valid for an interval or a time", field));
  if (lists_word("BC AD B.C. A.D.", field))
    return std::string(time.date.year <= 0 ? (has_dots ? "B.C." : "BC") : (has_dots ? "A.D." : "AD"));
  if (field == "Y,YYY") {
    const int64_t year = time.date.year > 0 ? time.date.year : 1 - time.date.year;
    return fmt::format("{},{:03}", year / 1000, year % 1000);
  }
  if (field.starts_with("TZ") || field == "OF") return zone_text(field, time);
  const auto month = static_cast<size_t>(time.date.month - 1);
  const std::string_view name =
      field == "RM" ? kRomanMonths[month]
      : field.starts_with('M')
          ? pgwire::kMonthNames[month]
          : pgwire::kWeekdayNames[static_cast<size_t>(pgwire::floor_modulo(*time.days + 4, 7))];
  if (field == "MON" || field == "DY") return std::string(name.substr(0, 3));
  return fmt::format("{:<{}}", name, part.is_compact ? 1 : field == "RM" ? 4 : 9);
}

Result<std::string> formatted_time(const TimeFields& time, std::string_view pattern) {
  std::string text;
  for (const PatternPart& part : pattern_parts(pattern)) {
    if (part.field.empty()) {
      text += part.written;
      continue;
    }
    std::optional<FieldNumber> number = clock_number(part.field, time.clock);
    if (!number) number = date_number(part.field, time);
    if (number) {
      text += number_text(part, *number);
      continue;
    }
    const std::string word = STROM_TRY(field_word(part, time));
    text += part.written == part.field                   ? to_upper(word)
            : part.written.front() == part.field.front() ? word
                                                         : to_lower(word);
  }
  return text;
}

std::vector<PatternPart> parsed_parts(std::string_view pattern) {
  std::vector<PatternPart> parts;
  for (bool is_quoted = false; !pattern.empty();) {
    if (pattern.starts_with('"') ||
        (!is_quoted && (pattern.starts_with("FX") || pattern.starts_with("fx")))) {
      if (pattern.starts_with('"')) is_quoted = !is_quoted;
      pattern.remove_prefix(pattern.starts_with('"') ? 1 : 2);
      continue;
    }
    PatternPart part;
    // TM asks for the locale's names, which are the English ones without padding.
    part.is_compact = !is_quoted && lists_word("FM fm TM tm", pattern.substr(0, 2));
    if (part.is_compact) pattern.remove_prefix(2);
    if (pattern.starts_with("\\\"") || (is_quoted && pattern.starts_with('\\'))) pattern.remove_prefix(1);
    if (!is_quoted) part.field = field_at(pattern);
    part.written = pattern.substr(
        0, part.field.empty() ? std::max<size_t>(first_character(pattern).size, 1) : part.field.size());
    pattern.remove_prefix(part.written.size());
    if (!part.field.empty() && (pattern.starts_with("TH") || pattern.starts_with("th"))) {
      part.ordinal = pattern.front();
      pattern.remove_prefix(2);
    }
    if (!part.written.empty()) parts.push_back(part);
  }
  return parts;
}

}  // namespace

const std::vector<PatternPart>& pattern_parts(std::string_view pattern) {
  thread_local std::string text;
  thread_local std::vector<PatternPart> parts;
  if (text != pattern) {
    text = pattern;
    parts = parsed_parts(text);
  }
  return parts;
}

Result<std::string> format_timestamp(int64_t micros, const pgwire::SessionZone* zone,
                                     std::string_view pattern) {
  const int32_t offset =
      zone != nullptr ? zone->offset_at(pgwire::floor_divide(micros, pgwire::kSecondMicros)) : 0;
  const int64_t local = micros + offset * pgwire::kSecondMicros;
  const int64_t days = pgwire::floor_divide(local, pgwire::kDayMicros);
  return formatted_time({pgwire::civil_date(days), local - days * pgwire::kDayMicros, days, zone, offset},
                        pattern);
}

Result<std::string> format_interval(pgwire::Interval interval, std::string_view pattern) {
  return formatted_time({{interval.months / 12, interval.months % 12, interval.days}, interval.micros},
                        pattern);
}

}  // namespace strom::sql::postgres
