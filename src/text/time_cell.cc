// The dates, times and timestamps of cell_text.h. Other spellings are rewritten to those of time_text.h.
#include <array>
#include <ctime>

#include "base/strings.h"
#include "text/cell_text.h"
#include "text/time_text.h"

namespace strom::text {

namespace {

constexpr size_t kLongestTimeText = 100;
constexpr int64_t kDayMillis = 86'400'000;
// Not 01/02/2024, whose order depends on the country.
constexpr std::array kDateFormats{"%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d",  "%d.%m.%Y",
                                  "%d %b %Y", "%d-%b-%Y", "%b %d, %Y", "%b %d %Y"};

// "1:05 PM" and "13:05:00,5 +0100" as "13:05" and "13:05:00.5+01:00".
std::string canonical_clock(std::string_view text) {
  const size_t end = std::min(text.find_first_not_of("0123456789:.,"), text.size());
  std::string clock(text.substr(0, end));
  std::ranges::replace(clock, ',', '.');
  if (clock.find(':') == 1) clock.insert(0, "0");
  std::string zone;
  for (const unsigned char c : text.substr(end)) {
    if (c != ' ') zone += ascii_upper(static_cast<char>(c));
  }
  if ((zone.starts_with("AM") || zone.starts_with("PM")) && clock.find(':') == 2) {
    const int hour = (clock[0] - '0') * 10 + (clock[1] - '0');
    if (hour < 1 || hour > 12) return std::string(text);
    clock.replace(0, 2, fmt::format("{:02}", hour % 12 + (zone[0] == 'P' ? 12 : 0)));
    zone.erase(0, 2);
  }
  if (zone == "UTC" || zone == "GMT") zone = "Z";
  if (zone.size() == 3) zone += "00";
  if (zone.size() == 5 && !zone.contains(':')) zone.insert(3, ":");
  return clock + zone;
}

std::optional<std::string> canonical_timestamp(const std::string& text, const char* date_format) {
  std::tm fields{.tm_hour = -1, .tm_mon = -1, .tm_year = -1900, .tm_gmtoff = INT32_MAX};
  const char* end = strptime(text.c_str(), date_format, &fields);
  if (end == nullptr || fields.tm_year + 1900 < 1000 || text.contains('\0')) return std::nullopt;
  std::string date =
      fmt::format("{:04}-{:02}-{:02}", fields.tm_year + 1900, fields.tm_mon + 1, fields.tm_mday);
  std::string rest = end;
  if (fields.tm_gmtoff != INT32_MAX) {
    const int64_t minutes = std::abs(fields.tm_gmtoff) / 60;
    rest += fmt::format("{}{:02}:{:02}", fields.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60);
  }
  if (fields.tm_hour >= 0)
    rest = fmt::format(" {:02}:{:02}:{:02}{}", fields.tm_hour, fields.tm_min, fields.tm_sec, rest);
  if (rest.empty()) return date;
  if (rest[0] != ' ' && rest[0] != 'T' && rest[0] != ',') return std::nullopt;
  return date + " " + canonical_clock(trim_spaces(std::string_view(rest).substr(1)));
}

std::optional<format::Timestamp> parse_epoch(std::string_view text, std::string_view unit) {
  const int scale = unit == "s" ? 9 : unit == "ms" ? 6 : unit == "us" ? 3 : 0;
  const auto nanos = format::parse_decimal(plain_digits(text).value_or(""), 21, scale);
  if (!nanos.ok()) return std::nullopt;
  const format::Int128 rest = (nanos->unscaled % 1'000'000 + 1'000'000) % 1'000'000;
  const auto millis = static_cast<int64_t>((nanos->unscaled - rest) / 1'000'000);
  constexpr int64_t kYear10000 = 253'402'300'800'000;  // beyond it, the unit is wrong
  if (std::abs(millis) >= kYear10000) return std::nullopt;
  return format::Timestamp{millis, static_cast<int32_t>(rest)};
}

std::optional<format::Timestamp> parse_any_timestamp(std::string_view text, bool with_zone,
                                                     const CellRules& rules) {
  const auto parse_as = [&](const char* date_format) -> std::optional<format::Timestamp> {
    const auto time =
        parse_timestamp(canonical_timestamp(std::string(text), date_format).value_or(""), with_zone);
    return time.ok() ? std::optional(*time) : std::nullopt;
  };
  if (!rules.date_format.empty()) {
    if (const auto time = parse_as(rules.date_format.c_str())) return time;
  }
  if (const auto time = parse_timestamp(text, with_zone); time.ok()) return *time;
  if (!rules.epoch_unit.empty() && plain_digits(text)) return parse_epoch(text, rules.epoch_unit);
  for (const char* date_format : kDateFormats) {
    if (const auto time = parse_as(date_format)) return time;
    if (!rules.date_format.empty()) break;  // only ISO 8601 beside the user's format
  }
  return std::nullopt;
}

std::string_view time_advice(std::string_view text, const CellRules& rules) {
  if (const auto digits = plain_digits(text)) {
    // Spreadsheets count days from 1900, which gives five digits for the years 1927 to 2173.
    if (!digits->starts_with('-') && std::min(digits->find('.'), digits->size()) == 5)
      return "if it is a spreadsheet's day number, format the column as a date there and save the file again";
    return rules.epoch_unit.empty() ? "use --epoch s|ms|us|ns if it counts from 1970, or --date-format"
                                    : "check the unit of --epoch";
  }
  if (parse_any_timestamp(text, true, rules))
    return "the value has a time zone, so it needs a TIMESTAMP_LTZ column";
  if (!rules.date_format.empty()) return "it is neither ISO 8601 nor valid in the format of --date-format";
  return "write dates as 2024-02-29, or give their form with --date-format, such as %d/%m/%Y";
}

}  // namespace

Result<format::Value> parse_time_cell(std::string_view text, const model::DataType& type,
                                      const CellRules& rules, bool& rounded) {
  if (text.size() > kLongestTimeText) return unexpected_cell(text, type);
  if (type.root == model::TypeRoot::kTime) {
    const auto time = parse_timestamp("1970-01-01 " + canonical_clock(text), false);
    if (!time.ok()) return unexpected_cell(text, type, "write it as 13:45:07.123");
    rounded = rounded || time->nanos_of_milli != 0;
    return format::Value(static_cast<int32_t>(time->millis));
  }
  const auto time = parse_any_timestamp(text, type.root == model::TypeRoot::kTimestampLtz, rules);
  if (!time) return unexpected_cell(text, type, time_advice(text, rules));
  if (type.root != model::TypeRoot::kDate) return format::Value(*time);
  if (time->millis % kDayMillis != 0 || time->nanos_of_milli != 0)
    return unexpected_cell(text, type, "it has a time of day");
  return format::Value(static_cast<int32_t>(time->millis / kDayMillis));
}

}  // namespace strom::text
