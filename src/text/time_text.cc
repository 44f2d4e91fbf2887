#include "text/time_text.h"

#include <chrono>

#include <fmt/format.h>

namespace strom::text {
namespace {

using std::chrono::days;
using std::chrono::sys_days;
using std::chrono::year_month_day;

constexpr int64_t kMillisOfDay = 86'400'000;
constexpr int32_t kNanosOfMilli = 1'000'000;

// Reads from the front of a text.
class Reader {
 public:
  explicit Reader(std::string_view text) : rest_(text) {}

  bool take(char c) {
    if (rest_.empty() || rest_.front() != c) return false;
    rest_.remove_prefix(1);
    return true;
  }
  // Exactly `count` digits.
  bool digits(size_t count, int64_t& value) {
    if (rest_.size() < count) return false;
    value = 0;
    for (size_t i = 0; i < count; ++i) {
      if (rest_[i] < '0' || rest_[i] > '9') return false;
      value = value * 10 + (rest_[i] - '0');
    }
    rest_.remove_prefix(count);
    return true;
  }
  // Up to nine digits behind a point, as nanoseconds.
  bool fraction(int64_t& nanos) {
    nanos = 0;
    if (!take('.')) return true;
    int64_t unit = 1'000'000'000;
    while (!rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9' && unit > 1) {
      unit /= 10;
      nanos += (rest_.front() - '0') * unit;
      rest_.remove_prefix(1);
    }
    return unit < 1'000'000'000;
  }
  bool at_end() const { return rest_.empty(); }

 private:
  std::string_view rest_;
};

// The calendar repeats every 400 years, which extends std::chrono's 16-bit years to every date.
constexpr int64_t kCycleYears = 400;
constexpr int64_t kCycleDays = 146'097;

// Years of four to seven digits.
bool read_date(Reader& in, int32_t& result) {
  int64_t year = 0;
  int64_t month = 0;
  int64_t day = 0;
  const bool negative = in.take('-');
  if (!in.digits(4, year)) return false;
  for (int64_t digit = 0; year >= 1000 && year < 1'000'000 && in.digits(1, digit);) year = year * 10 + digit;
  if (!in.take('-') || !in.digits(2, month) || !in.take('-') || !in.digits(2, day)) return false;
  if (negative) year = -year;
  const year_month_day date{std::chrono::year(static_cast<int>(year % kCycleYears)),
                            std::chrono::month(static_cast<unsigned>(month)),
                            std::chrono::day(static_cast<unsigned>(day))};
  if (!date.ok()) return false;
  const int64_t count = sys_days(date).time_since_epoch().count() + year / kCycleYears * kCycleDays;
  result = static_cast<int32_t>(count);
  return result == count;
}

// Nanoseconds of the day; seconds may be missing.
bool read_time(Reader& in, int64_t& result) {
  int64_t hour = 0;
  int64_t minute = 0;
  int64_t second = 0;
  int64_t nanos = 0;
  if (!in.digits(2, hour) || !in.take(':') || !in.digits(2, minute)) return false;
  if (in.take(':') && (!in.digits(2, second) || !in.fraction(nanos))) return false;
  result = ((hour * 60 + minute) * 60 + second) * 1'000'000'000 + nanos;
  return hour < 24 && minute < 60 && second < 60;
}

// Minutes east of Greenwich.
bool read_zone(Reader& in, int64_t& minutes) {
  minutes = 0;
  if (in.at_end() || in.take('Z')) return true;
  const bool west = in.take('-');
  if (!west && !in.take('+')) return false;
  int64_t hour = 0;
  int64_t minute = 0;
  if (!in.digits(2, hour) || !in.take(':') || !in.digits(2, minute)) return false;
  minutes = (hour * 60 + minute) * (west ? -1 : 1);
  return hour <= 18 && minute < 60;
}

Error expected(std::string_view what, std::string_view text) {
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found '{}'", what, text);
}

int64_t floor_divide(int64_t a, int64_t b) { return a / b - (a % b < 0 ? 1 : 0); }

std::string day_text(int64_t count) {
  const year_month_day date{sys_days(days(count % kCycleDays))};
  const int64_t year = static_cast<int>(date.year()) + count / kCycleDays * kCycleYears;
  return fmt::format("{}{:04}-{:02}-{:02}", year < 0 ? "-" : "", std::abs(year),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
}

}  // namespace

std::string date_text(int32_t count) { return day_text(count); }

std::string time_text(int32_t millis) {
  const int32_t seconds = millis / 1000;
  std::string text = fmt::format("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
  if (millis % 1000 != 0) text += fmt::format(".{:03}", millis % 1000);
  return text;
}

std::string timestamp_text(const format::Timestamp& time, std::string_view zone) {
  const int64_t day = floor_divide(time.millis, kMillisOfDay);
  const auto millis = static_cast<int32_t>(time.millis - day * kMillisOfDay);
  std::string text = day_text(day) + " " + time_text(millis);
  if (time.nanos_of_milli != 0) {
    if (millis % 1000 == 0) text += ".000";
    const bool micros = time.nanos_of_milli % 1000 == 0;
    text +=
        micros ? fmt::format("{:03}", time.nanos_of_milli / 1000) : fmt::format("{:06}", time.nanos_of_milli);
  }
  text += zone;
  return text;
}

Result<int32_t> parse_date(std::string_view text) {
  Reader in(text);
  int32_t result = 0;
  if (!read_date(in, result) || !in.at_end()) return expected("a date such as 2024-02-29", text);
  return result;
}

Result<int32_t> parse_time(std::string_view text) {
  Reader in(text);
  int64_t nanos = 0;
  if (!read_time(in, nanos) || !in.at_end()) return expected("a time such as 13:45:07.123", text);
  return static_cast<int32_t>(nanos / kNanosOfMilli);
}

Result<format::Timestamp> parse_timestamp(std::string_view text, bool with_zone) {
  Reader in(text);
  int32_t day = 0;
  int64_t nanos = 0;
  int64_t minutes = 0;
  bool good = read_date(in, day);
  if (good && !in.at_end()) good = (in.take('T') || in.take(' ')) && read_time(in, nanos);
  if (good && with_zone) good = read_zone(in, minutes);
  if (!good || !in.at_end()) {
    return expected(with_zone ? "a timestamp such as 2024-02-29T13:45:07.123Z"
                              : "a timestamp such as 2024-02-29 13:45:07.123",
                    text);
  }
  const int64_t millis = day * kMillisOfDay + nanos / kNanosOfMilli - minutes * 60'000;
  return format::Timestamp{millis, static_cast<int32_t>(nanos % kNanosOfMilli)};
}

}  // namespace strom::text
